title: The boards are on Wi-Fi with power saving
lesson: >
  A sleeping radio delays most packets a little, and some by seconds. A timeout that suits a wired
  network takes each long delay for a failure. The servers lengthen their timeout, so the elections
  stop, and writes are slow but go on.

boards: 3
settings:
  tickTime: 2000
steps:
  - wait 2s
  - limit the links of all boards to 30Mbit/s
  - add 45ms of jitter to the links of all boards for 40s
must hold:
  - the usual promises
  - at most 2 elections take place
  - writes pause for at most 10s
  - no session expires
