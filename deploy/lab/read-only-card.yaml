title: The leader's SD card becomes read-only
lesson: >
  A worn SD card often fails by rejecting writes. A server must not acknowledge a write that it
  cannot store, and a retry could leave the card in an unknown state. The server therefore halts
  at the first error, and the other boards continue.

boards: 3
clients: 3
steps:
  - wait 2s
  - make the card of the leader read-only for 4s
  - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault
