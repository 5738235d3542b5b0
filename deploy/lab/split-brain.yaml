title: The network splits in two
lesson: >
  The leader and one follower are cut off from the other three boards, while clients still reach
  all five. If both sides took writes, there would be two different trees: a split brain. But
  only one side can have a majority. The three elect a leader. The two acknowledge nothing, and
  drop their unfinished writes when the network is whole again.

boards: 5
clients: 5
steps:
  - wait 2s
  - cut the leader and a follower from the others for 4s
  - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - a minority acknowledges no write
  - another board takes the lead
  - writes go on during the fault
