/**
 * The surroundings of scripts, in Lua: what Redis offers, and nothing that one script could leave
 * behind for the next one. Tables that all scripts share are behind empty ones that refuse changes.
 *
 * It gets the functions of this program in a table, and returns the globals, the table for `KEYS`
 * and `ARGV`, and the function that turns an error into what Redis answers.
 */

/** Lua's own functions that scripts may use as they are. */
const PLAIN =
  "assert collectgarbage error gcinfo ipairs next pairs rawequal rawget select " +
  "tostring type unpack xpcall _VERSION";

export const PRELUDE = `
local host, debug = ...
local real = _G
local getinfo, byte, concat = debug.getinfo, string.byte, table.concat
local spend = host.spend
local locked = setmetatable({}, { __mode = "k" })

local function refuse()
  error("Attempt to modify a readonly table", 2)
end

local function lock(inner)
  local outer = setmetatable({}, { __index = inner, __newindex = refuse, __metatable = false })
  locked[outer] = true
  return outer
end

-- These take one step, however long the text or the list is.
local sort, insert, remove, join = table.sort, table.insert, table.remove, table.concat
local maxn, collect = table.maxn, collectgarbage
-- Up to a few items cost no more than the call.
local function spendItems(items)
  if items > 8 then spend(items * 64) end
end
for _, name in ipairs({ "lower", "upper", "reverse" }) do
  local work = string[name]
  string[name] = function(text)
    if type(text) == "string" then spend(#text * 16) end
    return work(text)
  end
end
function table.sort(list, ...)
  if type(list) == "table" then spend(#list * 256) end
  return sort(list, ...)
end
function table.insert(list, ...)
  if locked[list] then refuse() end
  if type(list) == "table" and select("#", ...) == 2 then
    spendItems(#list - (tonumber((...)) or 0))
  end
  return insert(list, ...)
end
function table.remove(list, ...)
  if type(list) == "table" and ... then spendItems(#list - (tonumber((...)) or 0)) end
  return remove(list, ...)
end
function table.concat(list, ...)
  if type(list) == "table" then spendItems(#list) end
  return join(list, ...)
end
function table.maxn(list)
  if type(list) == "table" then spendItems(#list) end
  return maxn(list)
end
for name, work in pairs(host.string) do string[name] = work end
string.gfind = string.gmatch
-- Positions have 64 bits in Redis, and 32 bits in WebAssembly.
local type, far = type, 2 ^ 30
for _, name in ipairs({ "sub", "byte" }) do
  local work = string[name]
  string[name] = function(text, from, to)
    if type(from) == "number" and from > far and from < 2 ^ 63 then from = far end
    if type(to) == "number" and to > far and to < 2 ^ 63 then to = far end
    return work(text, from, to)
  end
end
for name, work in pairs(host.math) do math[name] = work end

-- A new thread counts its steps from 0.
local create = coroutine.create
function coroutine.create(work)
  spend(32000)
  return create(work)
end
function coroutine.wrap(work)
  local thread = coroutine.create(work)
  return function(...)
    local results = { coroutine.resume(thread, ...) }
    if not results[1] then error(results[2], 0) end
    return unpack(results, 2, table.maxn(results))
  end
end

local globals = {}
for name in ("${PLAIN}"):gmatch("%S+") do globals[name] = real[name] end
for _, name in ipairs({ "coroutine", "math", "string", "table" }) do
  globals[name] = lock(real[name])
end
for name, library in pairs(host.libraries) do globals[name] = lock(library) end

-- The error of a command is a table, of which pcall returns the text.
local pcall = pcall
local function withText(isDone, ...)
  if isDone or type((...)) ~= "table" or type((...).err) ~= "string" then return isDone, ... end
  return false, (...).err
end
function globals.pcall(...)
  return withText(pcall(...))
end
function globals.tonumber(value, base)
  if base == nil or base == 10 then return tonumber(value) end
  return host.numberWithBase(value, base)
end
function globals.rawset(list, ...)
  if locked[list] then error("Attempt to modify a readonly table", 0) end
  return rawset(list, ...)
end
function globals.setmetatable(list, ...)
  if locked[list] then error("Attempt to modify a readonly table", 0) end
  return setmetatable(list, ...)
end
function globals.getmetatable(value)
  if value == globals._G then return lock({}) end
  if locked[value] then return nil end
  return getmetatable(value)
end

function globals.collectgarbage(what, ...)
  if what == nil or what == "collect" or what == "step" then spend(gcinfo() * 4096) end
  return collect(what, ...)
end

-- Compiled programs could break the rules of Lua.
local loadstring = loadstring
function globals.loadstring(text, ...)
  if byte(text, 1) == 27 then return nil, "compiled programs are refused" end
  spend(#text * 32)
  return loadstring(text, ...)
end
function globals.load(read, ...)
  local parts = {}
  for part in read do
    if part == "" then break end
    parts[#parts + 1] = part
  end
  return globals.loadstring(concat(parts), ...)
end

setmetatable(globals, {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
})
local shown = lock(globals)
globals._G = shown
getmetatable("").__metatable = lock({ __index = globals.string })

local function explain(reason)
  local level = 2
  local info = getinfo(level, "Sl")
  while info and info.source ~= "@user_script" do
    level = level + 1
    info = getinfo(level, "Sl")
  end
  if type(reason) ~= "table" then reason = { err = "ERR " .. tostring(reason) } end
  if info then
    reason.source = info.source
    reason.line = info.currentline
  end
  return reason
end

return shown, globals, explain
`;
