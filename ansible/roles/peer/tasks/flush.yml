---
# Linux keeps what was written in memory for half a minute, and a power cut then leaves empty files.
- name: Put all files on the medium
  ansible.builtin.command: sync --file-system /etc /usr /var
  changed_when: false
