---
# Linux caches writes for about 30 seconds. A power cut in that time leaves empty files.
- name: Flush all files to disk
  ansible.builtin.command: sync --file-system /etc /usr /var
  changed_when: false
