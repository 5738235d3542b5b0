title: The service registry loses a service, then a board
lesson: >
  Three instances of SerVector register with board 1 over HTTP and renew their entries every
  second. One stops renewing, and its entry expires. Then board 1 is unplugged. Entries are
  replicated to all boards, so the two live services renew on the next board, and every lookup
  still lists them.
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
  # Longer than the 6 s TTL plus two ticks, so that an entry would expire without renewals.
  - unplug board 1 for 11s
must hold:
  - no living service is missing from a look-up
  - a silent service goes within its ttl and two ticks
  - renewals write nothing
