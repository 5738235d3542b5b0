title: The leader can send but not receive
lesson: >
  A broken switch port or a wrong firewall rule can drop messages in one direction only. The
  followers still receive the leader's messages, but their acknowledgments are lost, so the leader
  cannot commit. A leader that receives nothing from a majority must step down, or it would block
  the ensemble.

boards: 3
clients: 3
steps:
  - wait 2s
  - drop what the leader receives from the others for 4s
  - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault
