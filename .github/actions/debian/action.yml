name: Prepare the container
description: Lets the project's scripts run as root in a privileged node:24-bookworm container
runs:
  using: composite
  steps:
    # Git refuses a clone that belongs to another user.
    - run: chown -R root:root .
      shell: bash
    - uses: mamba-org/setup-micromamba@v3
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
