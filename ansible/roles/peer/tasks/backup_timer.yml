---
- name: Schedule backups
  picket.cluster.picket_backup_timer:
    directory: "{{ picket_backup_timer_dir | default('', true) }}"
    keep: "{{ picket_backup_timer_keep | string }}"
    schedule: "{{ picket_backup_timer_schedule | default('', true) }}"
    same_disk: "{{ picket_backup_timer_same_disk }}"
    use_default: "{{ peer_plan.has_init_backups | default(false) }}"
    remove_default: "{{ peer_plan.declines_backups | default(false) }}"
  when: picket_role | default('voter') != 'gone'
