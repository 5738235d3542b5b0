title: The Byzantine generals (a model)
lesson: >
  This is a model: no server runs, and Picket does not use this algorithm. A commander orders an
  attack or a retreat, and his lieutenants forward the order to each other; traitors may lie. The
  loyal generals agree if they all make the same decision, and follow the commander's order if he
  is loyal. Tolerating f traitors requires 3f+1 generals.
workload: generals
must hold:
  - 4 generals with 1 traitor agree
  - 7 generals with 2 traitors agree
must break:
  - 3 generals with 1 traitor agree
  - 6 generals with 2 traitors agree
