title: Every board's data is damaged in turn
lesson: >
  One flipped bit makes a journal unusable. With picket.repair, the server finds a leader whose
  quorum does not need it, sets the damaged files aside, and copies the tree. It has forgotten what
  it acknowledged, so it votes again only after the others have committed a write without it. In
  the end, no board has its original files, no write is lost, and nobody has typed a command.

boards: 3
settings:
  picket.repair: true
steps:
  - wait 1s
  - for each board:
      - damage the data of that board
      - wait for the data repair
      - wait 1s
must hold:
  - the usual promises
  - writes go on during the fault
  - damaged data is repaired within 10s
  - no session expires
