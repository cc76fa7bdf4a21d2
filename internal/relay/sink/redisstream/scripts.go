package redisstream

import "github.com/kevydb/kevy/internal/relay/sink"

// The scripts get the stream and the position's hash as KEYS. Each returns the hash's fields owner,
// claim and position, as they are when it ends. A missing hash gives the claim 0.

// scriptHead reads the hash into held. It fails if one of the keys has another type.
const scriptHead = `
local kind = redis.call('TYPE', KEYS[1]).ok
if kind ~= 'stream' and kind ~= 'none' then
  return redis.error_reply('WRONGTYPE the key of the stream holds a ' .. kind)
end
local held = redis.call('HMGET', KEYS[2], 'owner', 'claim', 'position')
held = {held[1] or '', held[2] or '0', held[3] or ''}
`

// noticeLoss puts sink.Lost in place of a missing position if the stream has ever had an entry. If
// the user may not ask for that, it is enough that the stream exists.
const noticeLoss = `
if held[3] == '' and kind == 'stream' then
  held[3] = '` + sink.Lost + `'
  local info = redis.pcall('XINFO', 'STREAM', KEYS[1])
  for i = 1, #info, 2 do
    if info[i] == 'last-generated-id' and info[i + 1] == '0-0' then
      held[3] = ''
    end
  end
end
`

const readScript = scriptHead + noticeLoss + `return held`

// claimScript gets the owner and its last claim, which is 0 at first. A lower claim of another
// owner is an earlier relay's: the server has lost its newest writes.
const claimScript = scriptHead + noticeLoss + `
local mine, stored = tonumber(ARGV[2]), tonumber(held[2])
if mine == 0 or held[1] == ARGV[1] or stored < mine then
  held[1], held[2] = ARGV[1], string.format('%d', math.max(mine, stored) + 1)
  redis.call('HSET', KEYS[2], 'owner', held[1], 'claim', held[2], 'position', held[3])
end
return held`

// commitScript gets the three fields as they should be, the new position, maxlen and the events.
//
// The first HSET changes nothing. It fails if the last HSET would fail for lack of permission.
// After it, the server does not stop the script for lack of memory.
const commitScript = scriptHead + `
if held[1] ~= ARGV[1] or held[2] ~= ARGV[2] or held[3] ~= ARGV[3] then
  return held
end
redis.call('HSET', KEYS[2], 'owner', held[1])
for i = 6, #ARGV do
  redis.call('XADD', KEYS[1], '*', 'event', ARGV[i])
end
redis.call('HSET', KEYS[2], 'position', ARGV[4])
if ARGV[5] ~= '' and #ARGV > 5 then
  redis.call('XTRIM', KEYS[1], 'MAXLEN', ARGV[5])
end
return {held[1], held[2], ARGV[4]}`
