title: The network splits in two
lesson: >
  The leader and one follower are cut off from the other three boards, while clients can still
  reach all five. If both sides accepted writes, the trees would diverge: a split brain. But only
  one side can have a majority. The three boards elect a new leader. The other two acknowledge
  nothing, and discard their uncommitted writes when the partition is repaired.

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
