/** The entry point of server/api/watch. Subscribers join the hub to receive changes. */
export { Bookmark } from "./bookmark.ts";
export { ChangeFeed, type ChangeListener, type FeedParts } from "./change-feed.ts";
export { EVENT_FORMAT, EventStream, NOT_RESUMABLE } from "./event-stream.ts";
export { buffersOf, type Chunk } from "./format.ts";
export { type Place, readOn } from "./history.ts";
export { WatchHub } from "./hub.ts";
export { type Interest, InterestIndex, isOfInterest } from "./interest.ts";
export { LongPoll, POLL_FORMAT, type Polled } from "./long-poll.ts";
export type { Subscriber } from "./subscriber.ts";
export type { Wanted } from "./wanted.ts";
export type { Start, Watcher } from "./watcher.ts";
