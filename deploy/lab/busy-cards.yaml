title: A package upgrade keeps all SD cards busy
lesson: >
  When all boards install packages at once, no card completes a flush for seconds. Writes have to
  wait, and another leader could not commit them any sooner. The leader therefore stays, and the
  clients keep their sessions.

boards: 3
settings:
  tickTime: 2000
steps:
  - wait 2s
  - keep the cards of all boards busy for 7s
  - wait 2s
must hold:
  - the usual promises
  - no election takes place
  - no session expires
