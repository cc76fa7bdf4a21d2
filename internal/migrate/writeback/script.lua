-- ARGV has the number of streams, and the database, key and digest of each. Then it has the number
-- of guards, and the database, test, value and command of each. Commands may follow. Each command
-- comes after the number of its words.
--
-- Without commands, the reply has the present digests. With commands, the reply is nil if a digest
-- differs or a guard fails. Otherwise the commands run, and the reply has their replies.

-- More pending entries of a group would block Redis for too long.
local most_pending = 1000

-- WATCH covers the entries. A consumer that polls an empty stream changes only its times.
local ignored = {['entries'] = true, ['seen-time'] = true, ['active-time'] = true}

-- describe appends the fields of a stream, a group or a consumer to a list.
local function describe(fields, list)
  for i = 1, #fields, 2 do
    local name, value = fields[i], fields[i + 1]
    if name == 'groups' or name == 'consumers' then
      for _, element in ipairs(value) do
        describe(element, list)
      end
    elseif not ignored[name] then
      list[#list + 1] = value
    end
  end
end

-- longest_pending returns the most pending entries that a group of the stream has.
local function longest_pending(key)
  local most = 0
  for _, group in ipairs(redis.call('XINFO', 'GROUPS', key)) do
    for i = 1, #group, 2 do
      if group[i] == 'pending' then
        most = math.max(most, group[i + 1])
      end
    end
  end
  return most
end

local function digest(key)
  if redis.call('TYPE', key).ok ~= 'stream' then
    return 'none'
  end
  local list, pending = {}, longest_pending(key)
  describe(redis.call('XINFO', 'STREAM', key, 'FULL', 'COUNT', math.min(pending + 1, most_pending)), list)

  -- Reads and acknowledgements of further entries show in the group's counts, but a claim may not.
  -- So a claim in any stream counts as a change.
  if pending > most_pending then
    local stats = redis.call('INFO', 'commandstats')
    for _, command in ipairs({'xclaim', 'xautoclaim', 'xnack', 'xgroup', 'xgroup|setid'}) do
      list[#list + 1] = stats:match('cmdstat_' .. command .. ':calls=%d+') or ''
    end
  end
  return redis.sha1hex(cmsgpack.pack(list))
end

-- holds tests the reply of a guard's command. found is what the plan has seen.
local function holds(test, found, now)
  if test == 'absent' then
    return not now
  elseif test == 'text' then
    return now == found
  elseif test == 'number' then
    return tonumber(now) == tonumber(found)
  elseif not now then
    return found == ''
  end

  -- The increment must not fail, because its record would be logged all the same.
  local n = tonumber(now)
  if not (n and math.abs(n) < 2 ^ 62) then
    return false
  elseif test:find('integer') and not (now == '0' or now:find('^%-?[1-9]%d*$')) then
    return false
  end
  return not test:find('rising') or n >= (tonumber(found) or 0)
end

redis.replicate_commands() -- Redis 6.2 can be set to pass on the script itself

local at, digests, changed = 2, {}, false
for i = 1, tonumber(ARGV[1]) do
  redis.call('SELECT', ARGV[at])
  digests[i] = digest(ARGV[at + 1])
  changed = changed or digests[i] ~= ARGV[at + 2]
  at = at + 3
end
local guards = tonumber(ARGV[at])
at = at + 1
for _ = 1, guards do
  redis.call('SELECT', ARGV[at])
  local last = at + 3 + tonumber(ARGV[at + 3])
  changed = changed or not holds(ARGV[at + 1], ARGV[at + 2], redis.pcall(unpack(ARGV, at + 4, last)))
  at = last + 1
end
if at > #ARGV then
  return digests
elseif changed then
  return false
end

-- As in a transaction, a command that fails does not stop the others.
local replies = {}
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, last))
  at = last + 1
end
return replies
