---
requires_ansible: ">=2.14.0"
action_groups:
  # For module_defaults: `group/picket.cluster.znode` sets hosts and auth for all znode tasks.
  znode:
    - picket_znode
