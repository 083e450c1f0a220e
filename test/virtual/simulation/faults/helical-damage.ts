/**
 * Damages all disks at once, but leaves each entry intact on some of them. The entries are divided
 * into groups, and each disk only loses batches of its own groups.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { decodeBatch } from "../../../../storage/log/batch-codec.ts";
import { decodeRecords } from "../../../../storage/log/record-codec.ts";
import { gatherPayload, SECTOR_BYTES } from "../../../../storage/log/sector.ts";
import { segmentSequence } from "../../../../storage/log/segment-header.ts";
import {
  type SurveyedBatch,
  type SurveyedSegment,
  surveySegment,
} from "../../../../storage/repair/segment-survey.ts";
import { chance } from "../environment/chance.ts";
import type { Drive } from "../environment/drive.ts";
import { filesOf } from "./disk-damage.ts";

const GROUP = 4;

/** `place` is the number of this disk, from 0 to `places` - 1. */
export function damageHelically(
  drive: Drive,
  place: number,
  places: number,
  random: SeededRandom,
): string | undefined {
  const isOwn = (index: number) => Math.floor(index / GROUP) % places === place;
  let flips = 0;
  for (const { name, file } of filesOf(drive, "wal-", ".log")) {
    const segment = surveySegment(file.current, segmentSequence(name) ?? 0, name);
    for (const batch of segment.batches) {
      const indexes = indexesIn(segment, batch);
      if (indexes.length === 0 || !indexes.every(isOwn) || !chance(random, 0.5)) continue;
      file.flipBit(8 * batch.offset + random.below(8 * SECTOR_BYTES * batch.count));
      flips += 1;
    }
  }
  return flips === 0 ? undefined : `${flips} batches, each whole on another disk`;
}

function indexesIn({ bytes }: SurveyedSegment, batch: SurveyedBatch): readonly number[] {
  if (batch.state !== "whole") return [];
  const indexes: number[] = [];
  const { records } = decodeBatch(gatherPayload(bytes, batch.offset, batch.count));
  decodeRecords(records, (record) => {
    if (record.kind === "entry") indexes.push(record.entry.index);
  });
  return indexes;
}
