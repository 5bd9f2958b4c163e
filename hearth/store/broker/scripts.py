"""The Lua scripts that make the broker's operations atomic in Valkey.

A topic has two keys. The *stream* holds the entries, with their offsets as IDs. The longer-lived
*head* holds the generation, the last offset, and the run ID of the server that wrote it. A head
from a server that is no longer a primary has survived a failover or restart, and may lack entries.
"""

from hearth.core.ports.broker import POSITION_TTL_S, RETENTION_BYTES, RETENTION_S
from hearth.store.cache.client import Script

_OPEN_TOPIC = f"""
local HEAD_TTL, RETENTION, MAX_BYTES = {POSITION_TTL_S:.0f}, {RETENTION_S:.0f}, {RETENTION_BYTES}
local call, fresh, primaries = redis.call, ARGV[1], ARGV[#ARGV]
local server = string.sub(primaries, 1, 8)

local function open(head, stream)
  local fields = call('HMGET', head, 'generation', 'offset', 'server', 'mark', 'marked', 'bytes')
  if fields[3] ~= server then
    if not (fields[3] and string.find(primaries, fields[3], 1, true)) then
      call('UNLINK', head, stream)
      fields = {{fresh, 0}}
    end
    call('HSET', head, 'generation', fields[1], 'offset', fields[2], 'server', server)
  end
  call('EXPIRE', head, HEAD_TTL)
  return fields[1], tonumber(fields[2]), fields
end
"""

PUBLISH = Script(
    "#!lua"
    + _OPEN_TOPIC
    + """
-- A failover discards the streams, so a batch that the former primary took is new again.
local last = call('GET', KEYS[1])
local is_new = not (last and string.find(primaries, string.sub(last, 1, 8), 1, true))
  or tonumber(ARGV[2]) > tonumber(string.sub(last, 9))
local now, positions = tonumber(call('TIME')[1]), {}
for i = 1, (#KEYS - 1) / 3 do
  local fence, head, stream = KEYS[3 * i - 1], KEYS[3 * i], KEYS[3 * i + 1]
  local epoch, data = tonumber(ARGV[2 * i + 1]), ARGV[2 * i + 2]
  local highest = epoch > 0 and tonumber(call('GET', fence) or 0) or 0
  if epoch < highest then
    positions[i] = '0 0'
  else
    if epoch > highest then call('SET', fence, ARGV[2 * i + 1], 'EX', HEAD_TTL) end
    local generation, offset, fields = open(head, stream)
    if is_new then offset = offset + 1 end
    positions[i] = generation .. ' ' .. offset
    if is_new then
      call('SPUBLISH', stream, positions[i] .. ' ' .. data)
      call('XADD', stream, offset .. '-0', '', data)
      call('EXPIRE', stream, RETENTION)
      -- Trim to the previous mark once enough time or data has followed it.
      local bytes = tonumber(fields[6] or 0) + #data
      if bytes > MAX_BYTES or now > tonumber(fields[5] or 0) + RETENTION then
        call('XTRIM', stream, 'MINID', fields[4] or 0)
        call('HSET', head, 'mark', offset, 'marked', now)
        bytes = 0
      end
      call('HSET', head, 'offset', offset, 'bytes', bytes)
    end
  end
end
if is_new then call('SET', KEYS[1], server .. ARGV[2], 'EX', HEAD_TTL) end
return table.concat(positions, ' ')
"""
)
"""Keys: producer, (fence, head, stream)*. Arguments: a new generation, sequence, (epoch, data)*."""

POSITIONS = Script(
    "#!lua flags=allow-oom"
    + _OPEN_TOPIC
    + """
local positions = {}
for i = 1, #KEYS / 2 do
  local generation, offset = open(KEYS[2 * i - 1], KEYS[2 * i])
  positions[i] = generation .. ' ' .. offset
end
return table.concat(positions, ' ')
"""
)
"""Keys: (head, stream)*. Argument: a new generation."""

READ = Script(
    "#!lua flags=allow-oom"
    + _OPEN_TOPIC
    + """
local generation, offset = open(KEYS[1], KEYS[2])
if generation ~= ARGV[2] then return false end
if offset == tonumber(ARGV[3]) then return {} end
local first = (ARGV[3] + 1) .. '-0'
local entries = call('XRANGE', KEYS[2], first, '+', 'COUNT', ARGV[4])
if #entries == 0 or entries[1][1] ~= first then return false end
for i, entry in ipairs(entries) do entries[i] = entry[2][2] end
return entries
"""
)
"""Keys: head, stream. Arguments: a new generation, the reader's generation and offset, a limit."""

COMPARE_AND_SET = Script(
    """#!lua
if redis.call('GETRANGE', KEYS[1], 0, 11) ~= ARGV[1] then return 0 end
if ARGV[3] == '0' then redis.call('DEL', KEYS[1])
else redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3]) end
return 1
"""
)
"""Arguments: the nonce of the expected value or nothing, the new value, its TTL in milliseconds."""

INCREMENT = Script(
    """#!lua
local total = redis.call('INCRBY', KEYS[1], ARGV[1])
redis.call('PEXPIRE', KEYS[1], ARGV[2], 'NX')
return total
"""
)
"""Arguments: the amount, the TTL in milliseconds."""
