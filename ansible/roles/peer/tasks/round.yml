---
# Carries out the first round of the plan, plans anew, and includes itself while rounds are left.
- name: Say what is left to do
  ansible.builtin.debug:
    msg: "{{ peer_plan.rounds }}"
  run_once: true

- name: Give the boards their next list of servers
  ansible.builtin.include_tasks: converge.yml
  when: peer_plan.action in ['start', 'restart']

- name: Hand over, or stop for good
  picket.cluster.picket_leave:
    how: "{{ peer_plan.action }}"
  when: peer_has_turn and peer_plan.action in ['hand_over', 'retire']

- name: Plan anew
  ansible.builtin.import_tasks: plan.yml

- name: Go on with the next round
  ansible.builtin.include_tasks: round.yml
  when: peer_plan.rounds | length > 0 and not ansible_check_mode
