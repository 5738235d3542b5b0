title: The leader can send, but not receive
lesson: >
  A broken switch port or a wrong firewall rule may drop messages in one direction only. The
  followers still hear their leader, but their acknowledgements do not reach it, so it can
  commit nothing. A leader that hears no majority has to step down, or it would block the
  others.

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
