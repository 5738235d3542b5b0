title: The registry loses a service, then a board
lesson: >
  Three copies of SerVector register at board 1 over HTTP, and renew their entries every second.
  One falls silent, and its entry goes by itself. Then board 1 is unplugged. An entry belongs to all
  boards, so the two living services renew at the next one, and no look-up ever misses them.
boards: 3
workload: registry
clients: 3
settings:
  tickTime: 2000
steps:
  - count what renewals write
  - let the last service fall silent
  - wait until its entry has gone
  - wait 1s
  # Longer than the ttl of 6 s and two ticks, so that an entry which nobody renews would go.
  - unplug board 1 for 11s
must hold:
  - no living service is missing from a look-up
  - a silent service goes within its ttl and two ticks
  - renewals write nothing
