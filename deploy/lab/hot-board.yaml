title: The leader runs hot
lesson: >
  A hot processor slows down, and every write passes through the leader. A peer reads its
  board's sensors: after ten seconds above 80 degrees it hands the lead to another board, and
  goes on as a follower. No election is needed, so clients hardly notice.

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
