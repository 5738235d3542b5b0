title: The leader overheats
lesson: >
  A hot processor slows down, and every write passes through the leader. Each server monitors its
  board's sensors. After ten seconds above 80 degrees Celsius, the leader transfers leadership to
  another board and continues as a follower. No election is needed, so clients barely notice.

boards: 3
clients: 3
steps:
  - wait 1s
  - heat the leader to 83 degrees for 14s
  - wait 1s
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault
  - no session expires
