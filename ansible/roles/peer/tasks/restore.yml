---
- name: Prepare
  ansible.builtin.import_tasks: prepare.yml

# Each task completes on all boards before the next, so no server starts until all have the backup.
- name: Restore the backup on every board
  when: inventory_hostname in peer_plan.imports
  block:
    - name: Record that the board is empty
      picket.cluster.picket_backup:
        step: begin_restore
        checksum: "{{ peer_plan.checksum }}"

    - name: Install the server without starting it
      picket.cluster.picket_peer:
        state: installed
        plan: "{{ peer_own }}"
        cluster_keys: "{{ peer_keys }}"
        certificates: "{{ peer_certificates }}"
        mqtt_password: "{{ picket_mqtt_password | default(omit) }}"
        mqtt_login: "{{ picket_mqtt_login | default(omit) }}"

    - name: Copy the backup
      ansible.builtin.copy:
        src: "{{ peer_plan.backup }}"
        dest: /var/cache/picket/backup.tar.gz
        mode: "0600"
      when: not ansible_check_mode
      diff: false

    - name: Import the backup
      picket.cluster.picket_backup:
        step: import
        sid: "{{ peer_own.sid }}"
        min_epoch: "{{ picket_min_epoch }}"
        checksum: "{{ peer_plan.checksum }}"

- name: Start
  ansible.builtin.import_tasks: start.yml
