---
- name: Find out who fetches the backup
  ansible.builtin.command: id -u
  vars:
    ansible_become: false
  register: peer_reader
  changed_when: false
  check_mode: false

- name: Wait until the board has all that was acknowledged
  ansible.builtin.import_tasks: wait_until_back.yml

- name: Wait for the others
  ansible.builtin.import_tasks: wait_until_spare.yml

- name: Stop, export and start the peer of {{ peer_turn }}
  picket.cluster.picket_backup:
    step: export
    reader: "{{ peer_reader.stdout }}"
  register: peer_exported

# With become, fetch would hold the whole file in the board's memory several times over.
- name: Fetch the backup
  ansible.builtin.fetch:
    src: /var/cache/picket/backup.tar.gz
    dest: "{{ peer_backup }}.unfinished"
    flat: true
  vars:
    ansible_become: false

- name: Remove the backup from the board
  picket.cluster.picket_files:
    files:
      - { path: /var/cache/picket, state: absent }

- name: Give the whole backup its name
  ansible.builtin.command:
    argv:
      [
        sh,
        -c,
        'chmod 600 "$0.unfinished" && sync "$0.unfinished" && mv "$0.unfinished" "$0"',
        "{{ peer_backup }}",
      ]
  delegate_to: localhost
  vars:
    ansible_become: false
  changed_when: true

- name: Wait for the board
  ansible.builtin.import_tasks: wait_until_back.yml

- name: Say what was saved
  ansible.builtin.debug:
    msg: "{{ peer_backup }}: {{ peer_exported.holds }}"
  when: not ansible_check_mode
