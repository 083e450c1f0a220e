/** An entry file beside index.ts, whose `textOf` converts a range of bytes instead. */
export { bytesOf, textOf } from "./1-store/text/utf8.ts";
