/** Uploads an object: a small one in one request, a large one in parts. */
import { createHash, randomUUID } from "node:crypto";
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  HeadObjectCommand,
  NoSuchUpload,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import type { Sink } from "../place.ts";
import { removeLeftParts } from "./left-parts.ts";

/** S3 allows at most 10,000 parts, of 5 MiB to 5 GiB each. */
const PARTS_MAX = 10_000;
const MIB = 1024 * 1024;
const PART_BYTES_MIN = 16 * MIB;
/** A backup may be larger than the state that its description reports. */
const MARGIN = 2;
/** The metadata field with the id of the upload that created the object. */
const MARK = "upload";

export interface Target {
  readonly Bucket: string;
  readonly Key: string;
}

/** Chosen once, since Cloudflare R2 only takes equal parts. A part is held in memory. */
export function partBytesFor(stateBytes: number): number {
  return Math.max(PART_BYTES_MIN, MIB * Math.ceil((MARGIN * stateBytes) / PARTS_MAX / MIB));
}

export class Upload implements Sink {
  readonly #client: S3Client;
  readonly #target: Target;
  readonly #mark: string = randomUUID();
  readonly #part: Buffer;
  #length = 0;
  #id: string | undefined;
  readonly #parts: CompletedPart[] = [];

  constructor(client: S3Client, target: Target, partBytes: number) {
    this.#client = client;
    this.#target = target;
    this.#part = Buffer.allocUnsafeSlow(partBytes);
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      const taken = bytes.subarray(at, at + this.#part.length - this.#length);
      this.#part.set(taken, this.#length);
      this.#length += taken.length;
      at += taken.length;
      if (this.#length === this.#part.length) await this.#sendPart();
    }
  }

  async publish(): Promise<undefined> {
    if (this.#id === undefined) {
      await this.#client.send(new PutObjectCommand({ ...this.#target, ...this.#taken() }));
      return;
    }
    if (this.#length > 0) await this.#sendPart();
    const all = { UploadId: this.#id, MultipartUpload: { Parts: this.#parts } };
    try {
      await this.#client.send(new CompleteMultipartUploadCommand({ ...this.#target, ...all }));
    } catch (error) {
      // If only the answer to a successful request was lost, its repetition finds no upload.
      if (!(error instanceof NoSuchUpload) || !(await this.#isThere())) throw error;
    }
    this.#id = undefined;
  }

  async abandon(): Promise<void> {
    const UploadId = this.#id;
    this.#id = undefined;
    if (UploadId === undefined) return;
    // The reason for the abort matters more than a failure here. A later upload removes the parts.
    await this.#client
      .send(new AbortMultipartUploadCommand({ ...this.#target, UploadId }))
      .catch(() => undefined);
  }

  async #sendPart(): Promise<void> {
    if (this.#parts.length === PARTS_MAX) {
      throw new Error("the backup is too large for one object; write it to a directory");
    }
    this.#id ??= await this.#begin();
    const part = { UploadId: this.#id, PartNumber: this.#parts.length + 1 };
    const { ETag } = await this.#client.send(
      new UploadPartCommand({ ...this.#target, ...part, ...this.#taken() }),
    );
    this.#parts.push({ PartNumber: part.PartNumber, ETag });
  }

  async #begin(): Promise<string> {
    await removeLeftParts(this.#client, this.#target);
    const { UploadId } = await this.#client.send(
      new CreateMultipartUploadCommand({ ...this.#target, Metadata: { [MARK]: this.#mark } }),
    );
    if (UploadId === undefined) throw new Error("the service does not support uploads in parts");
    return UploadId;
  }

  async #isThere(): Promise<boolean> {
    const { Metadata } = await this.#client.send(new HeadObjectCommand(this.#target));
    return Metadata?.[MARK] === this.#mark;
  }

  /** Returns the buffered part with its checksum, which the service verifies. */
  #taken(): { readonly Body: Buffer; readonly ContentMD5: string } {
    const Body = this.#part.subarray(0, this.#length);
    this.#length = 0;
    return { Body, ContentMD5: createHash("md5").update(Body).digest("base64") };
  }
}
