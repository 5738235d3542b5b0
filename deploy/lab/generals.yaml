title: The Byzantine generals (a model)
lesson: >
  This is a model: no peer runs, and Picket does not use this algorithm. A commander orders attack
  or retreat, and his lieutenants tell each other what they heard; traitors say what they like. The
  loyal generals agree if all of them do the same, and obey the commander if he is loyal. With f
  traitors that takes 3f+1 generals.
workload: generals
must hold:
  - 4 generals with 1 traitor agree
  - 7 generals with 2 traitors agree
must break:
  - 3 generals with 1 traitor agree
  - 6 generals with 2 traitors agree
