title: The leader freezes and later resumes
lesson: >
  A process can pause for seconds, for example while its board is swapping. The other boards
  cannot distinguish this from a crash, so they elect a leader for a new epoch. The old leader
  resumes and still considers itself the leader. This is harmless, because a majority now rejects
  its epoch.

boards: 3
clients: 3
steps:
  - wait 2s
  - freeze the leader for 3s
  - wait for all boards
  - wait 2s
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault
