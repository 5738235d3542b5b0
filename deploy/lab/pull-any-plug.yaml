title: Pull any plug
lesson: >
  While a majority of the boards is online, it elects a leader and writes go on. Without a majority,
  writes stop, so that two halves of an ensemble can never disagree. No acknowledged write may be
  lost either way.
  The lab's clients wait like ZooKeeper's: they leave a silent board only after two thirds of their
  10 s session timeout. Picket's own library moves sooner, so its users wait less than shown here.

boards: 3
clients: 3
steps:
  - let anyone pull any plug
must hold:
  - the usual promises
  - another board takes the lead
  - writes go on during the fault
  - a minority acknowledges no write
