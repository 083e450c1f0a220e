/** Two scripts that send the 31 commands with which BullMQ adds, takes and completes a job. */

export const ADD_JOB = `
local call, queue = redis.call, KEYS[1]
local options = cmsgpack.unpack(ARGV[2])
local id = call("INCR", queue .. "id")
local events = call("HGET", queue .. "meta", "events")
call("HMSET", queue .. id, "name", "mail", "data", ARGV[1], "options", cjson.encode(options),
  "added", 1700000000000, "delay", 0, "priority", 0)
call("XADD", queue .. "events", "*", "event", "added", "job", id, "name", "mail")
call("HMGET", queue .. "meta", "paused", "concurrency")
call("LPUSH", queue .. "waiting", id)
call("ZADD", queue .. "marker", 0, "0")
call("XADD", queue .. "events", "MAXLEN", "~", events, "*", "event", "waiting", "job", id)
return id`;

/** Completes the job ARGV[1] if there is one, and returns the next. */
export const NEXT_JOB = `
local call, queue, id = redis.call, KEYS[1], ARGV[1]
local options, job = cmsgpack.unpack(ARGV[2]), queue .. id
if call("EXISTS", job) == 1 then
  call("SCARD", job .. ":children")
  call("ZCARD", job .. ":failures")
  assert(call("GET", job .. ":lock") == options.token)
  call("DEL", job .. ":lock")
  call("SREM", queue .. "stalled", id)
  call("HMGET", job, "parent", "parentQueue", "unique")
  assert(call("LREM", queue .. "active", -1, id) == 1)
  call("XTRIM", queue .. "events", "MAXLEN", "~", call("HGET", queue .. "meta", "events"))
  call("HINCRBY", job, "ended", 1)
  call("DEL", job, job .. ":log", job .. ":children", job .. ":results", job .. ":errors",
    job .. ":failures")
  call("XADD", queue .. "events", "*", "event", "completed", "job", id, "result", "null")
end
call("HMGET", queue .. "meta", "paused", "concurrency", "rate", "period")
call("ZRANGEBYSCORE", queue .. "delayed", 0, 1700000000000, "LIMIT", 0, 1000)
id = call("RPOPLPUSH", queue .. "waiting", queue .. "active")
job = queue .. id
call("SET", job .. ":lock", options.token, "PX", options.lockMs)
call("XADD", queue .. "events", "*", "event", "active", "job", id, "before", "waiting")
call("HMSET", job, "taken", 1700000000000)
call("HINCRBY", job, "begun", 1)
call("ZADD", queue .. "marker", 0, "0")
return { call("HGETALL", job), id }`;

/** In MessagePack. */
export const JOB_OPTIONS = "\x83\xa5token\xa8worker:1\xa6lockMs\xcd\x75\x30\xa6remove\xc3";
