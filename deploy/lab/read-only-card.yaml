title: The leader's card turns read-only
lesson: >
  A worn SD card often ends by refusing writes. A peer that cannot store a write must not
  acknowledge it, and cannot know what a second attempt would leave on the card. So it stops at
  the first error, and the other boards go on.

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
