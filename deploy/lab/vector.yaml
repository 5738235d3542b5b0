title: The vector service
lesson: >
  Writers transfer amounts between four numbers, [300, 234, 56, 789], so the sum must stay 1379.
  Coordinated writers update two numbers in one transaction, which fails if either number has
  changed since they read it. Naive writers, on a second vector on the same boards, update one
  number after the other. Replication preserves both vectors through every kill, but only
  coordination preserves the sum.
boards: 3
workload: vector
clients: 3
steps:
  - wait 1s to 2s
  - kill the leader for 1s
  - 3 times:
      - wait for all boards
      - wait 0.2s to 1.5s
      - kill any board for 1s
must hold:
  - with coordination the sum stays 1379
  - with coordination no acknowledged move is lost
  - all boards hold the same data
must break:
  - without coordination the sum stays 1379
