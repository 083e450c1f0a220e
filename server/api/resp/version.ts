/** The version of Redis whose protocol and commands are supported. */
export const REDIS_VERSION = "7.4.0";
