/** The operations that backups need on a bucket. Loaded on demand, as the S3 client is large. */
import { Readable } from "node:stream";
import {
  DeleteObjectCommand,
  GetObjectCommand,
  paginateListObjectsV2,
  type S3Client,
  type S3ClientConfig,
} from "@aws-sdk/client-s3";
import { SystemClock } from "../../../platform/clock.ts";
import type { Sink } from "../place.ts";
import { connect } from "./connection.ts";
import { ObjectError } from "./object-error.ts";
import { Retries, type RetryClock } from "./retries.ts";
import { partBytesFor, Upload } from "./upload.ts";

export type ServiceSettings = S3ClientConfig & { readonly clock?: RetryClock };

/** At least this many connections in a row may break without having transferred anything. */
const BREAKS_MIN = 5;

export class ObjectService {
  readonly #client: S3Client;
  readonly #bucket: string;
  readonly #clock: RetryClock;

  constructor(bucket: string, { clock = new SystemClock(), ...settings }: ServiceSettings) {
    this.#client = connect(settings, clock);
    this.#clock = clock;
    this.#bucket = bucket;
  }

  /** Returns all keys that begin with the prefix and have no `/` after it. */
  async list(prefix: string): Promise<readonly string[]> {
    const query = { Bucket: this.#bucket, Delimiter: "/", Prefix: prefix };
    return await this.#told(prefix, async () => {
      const keys: string[] = [];
      for await (const page of paginateListObjectsV2({ client: this.#client }, query)) {
        keys.push(...(page.Contents ?? []).flatMap(({ Key }) => Key ?? []));
      }
      return keys;
    });
  }

  async remove(key: string): Promise<void> {
    const command = new DeleteObjectCommand({ Bucket: this.#bucket, Key: key });
    await this.#told(key, () => this.#client.send(command));
  }

  upload(key: string, stateBytes: number): Sink {
    const upload = new Upload(
      this.#client,
      { Bucket: this.#bucket, Key: key },
      partBytesFor(stateBytes),
    );
    return {
      write: (bytes) => this.#told(key, () => upload.write(bytes)),
      publish: () => this.#told(key, () => upload.publish()),
      abandon: () => upload.abandon(),
    };
  }

  /** Continues after a broken connection, if the object is still the same. */
  async *read(key: string): AsyncGenerator<Uint8Array, void, undefined> {
    let at = 0;
    let tag: string | undefined;
    let retries: Retries | undefined;
    for (;;) {
      const command = new GetObjectCommand({
        Bucket: this.#bucket,
        Key: key,
        ...(at === 0 ? {} : { Range: `bytes=${at}-`, IfMatch: tag }),
      });
      const { Body, ETag } = await this.#told(key, () => this.#client.send(command));
      tag = ETag;
      if (!(Body instanceof Readable)) throw new Error("the S3 client returned no stream");
      try {
        for await (const piece of Body) {
          at += piece.length;
          retries = undefined;
          yield piece;
        }
        return;
      } catch (error) {
        retries ??= new Retries(this.#clock, BREAKS_MIN);
        if (await retries.mayRepeat({ errorType: "TRANSIENT" })) continue;
        throw new ObjectError(this.#addressOf(key), error);
      }
    }
  }

  async #told<Result>(key: string, work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      throw new ObjectError(this.#addressOf(key), error);
    }
  }

  #addressOf(key: string): string {
    return `s3://${this.#bucket}/${key}`;
  }
}
