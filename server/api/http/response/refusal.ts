/**
 * A refused request, as a value: parsers return it instead of throwing, and only error-response.ts
 * converts it to a status.
 */
import { type ErrorCode, LIMITS, TUNNEL_PATH } from "../../../../clients/contract.ts";

export class RequestRefusal {
  readonly code: ErrorCode;
  /** Says what was wrong and what to send instead. Never contains raw bytes of the request. */
  readonly message: string;

  constructor(code: ErrorCode, message: string) {
    this.code = code;
    this.message = message;
  }
}

export function badRequest(message: string): RequestRefusal {
  return new RequestRefusal("BAD_REQUEST", message);
}

export function notHttp(): RequestRefusal {
  return badRequest("This is not a valid HTTP request.");
}

export function requestTimeout(): RequestRefusal {
  return new RequestRefusal("REQUEST_TIMEOUT", "The request did not arrive in time.");
}

/** `reason` comes from the key decoder, in lower case and without a full stop. */
export function badKey(reason: string): RequestRefusal {
  return new RequestRefusal("BAD_KEY", `This is not a valid key: ${reason}.`);
}

export function tooLarge(bytesMax: number, advice?: string): RequestRefusal {
  const message = `A body can have at most ${bytesMax} bytes here.`;
  return new RequestRefusal("BODY_TOO_LARGE", advice ? `${message} ${advice}.` : message);
}

export function urlTooLong(): RequestRefusal {
  const advice = `Send a longer one in the body of POST ${TUNNEL_PATH}.`;
  const message = `A URL can have at most ${LIMITS.urlBytesMax} bytes. ${advice}`;
  return new RequestRefusal("URL_TOO_LONG", message);
}

export function headersTooLarge(): RequestRefusal {
  return new RequestRefusal(
    "HEADERS_TOO_LARGE",
    `A request can have at most ${LIMITS.headersMax} headers and ${LIMITS.headerBytesMax} bytes of them.`,
  );
}

/**
 * Whether the connection must be closed: if the rest of a body is not read, the position of the
 * next request is unknown.
 */
export function closesConnection(refusal: RequestRefusal, awaitsContinue: boolean): boolean {
  switch (refusal.code) {
    case "BODY_TOO_LARGE":
    case "HEADERS_TOO_LARGE":
    case "URL_TOO_LONG":
    case "UNSUPPORTED_TRANSFER_CODING":
    case "TOO_MANY_CONNECTIONS":
      return true;
    default:
      // Without a confirmation, the client may or may not send its body now.
      return awaitsContinue;
  }
}

/**
 * Collects the parts of a request, each of which is a value or a refusal. After a refusal it
 * continues with default values, so that one check at the end is sufficient; the first refusal is
 * kept.
 */
export class Parts {
  #refusal: RequestRefusal | undefined;

  refuse(refusal: RequestRefusal | undefined): void {
    this.#refusal ??= refusal;
  }

  take<Part>(part: Part | RequestRefusal, standIn: Part): Part {
    if (!(part instanceof RequestRefusal)) return part;
    this.#refusal ??= part;
    return standIn;
  }

  /** `whole` is created from the results of `take`. */
  finish<Whole>(whole: Whole): Whole | RequestRefusal {
    return this.#refusal ?? whole;
  }
}
