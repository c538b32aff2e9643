# Upgrades one canary and then the other agents, and installs the agent on new hosts. The first failure stops the run.
#
#   ansible-playbook --inventory inventory.ini agents.yaml
#
# The `hyperverge` CLI on this machine must be signed in as an admin. See docs/operations/agents.md for the variables.
- name: Find the enrolled hosts
  hosts: hyperverge_agents
  gather_facts: false
  become: true
  tasks:
    # Without a token, this command succeeds only on an enrolled host.
    - name: Check the enrolment
      ansible.builtin.shell: runuser -u hyperverge-agent -- hyperverge-agent enroll --once - </dev/null
      register: enrolment
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Group the hosts
      ansible.builtin.group_by:
        key: "hyperverge_{{ 'enrolled' if enrolment.rc == 0 else 'new' }}"
      changed_when: false

- name: Upgrade agents
  hosts: hyperverge_agents:&hyperverge_enrolled
  gather_facts: false
  serial: [1, "{{ hyperverge_batch_size | default('25%') }}"]
  max_fail_percentage: 0
  vars:
    canary: "{{ ansible_play_hosts_all[0] }}"
    canary_version: "{{ hostvars[canary].upgrade.stdout.split()[-1].rstrip('.') }}"
    upgrade_command: "{{ lookup('ansible.builtin.pipe', 'hyperverge agents upgrade-command') }}"
  tasks:
    # The other hosts get the canary's version, even if the control plane has received a newer package since.
    - name: Upgrade the agent
      ansible.builtin.shell: "{{ upgrade_command }} {{ '' if inventory_hostname == canary else '--version ' ~ canary_version | quote }}"
      become: true
      register: upgrade
      changed_when: "'Upgraded the agent' in upgrade.stdout"
      when: not ansible_check_mode

    - name: Evaluate the canary
      when: inventory_hostname == canary
      block:
        - name: Collect results
          ansible.builtin.pause:
            seconds: "{{ hyperverge_canary_seconds | default(180) }}"
          when: upgrade is changed

        - name: Compare the agent versions
          ansible.builtin.command: hyperverge agents versions --fail-if-worse
          delegate_to: localhost
          vars:
            ansible_become: false
          changed_when: false
      rescue:
        - name: Roll back the canary
          ansible.builtin.shell: "{{ upgrade_command }} --rollback"
          become: true
          when: upgrade is changed

        - name: Stop the upgrade
          ansible.builtin.fail:
            msg: The canary did not pass the comparison above, so no other host was changed.

- name: Install agents
  hosts: hyperverge_agents:&hyperverge_new
  gather_facts: false
  serial: [1, "100%"]
  tasks:
    - name: Require a region
      ansible.builtin.fail:
        msg: Set hyperverge_region for this host in the inventory.
      when: not hyperverge_region | default("")

    - name: Create an install command
      ansible.builtin.command: hyperverge regions enrol {{ hyperverge_region | quote }} --line
      delegate_to: localhost
      vars:
        ansible_become: false
      register: install_command
      failed_when: false
      no_log: true

    # Standard input keeps the token out of the host's process list.
    - name: Install the agent
      ansible.builtin.command:
        cmd: sh
        stdin: "{{ install_command.stdout }}{% for network in networks %} --allow {{ network | quote }}{% endfor %}"
      vars:
        networks: "{{ ([hyperverge_allow | default([])] | flatten | join(' ') | replace(',', ' ')).split() }}"
      become: true
      register: installation
      failed_when: false
      no_log: true

    # `no_log` hides errors as well as the token, so report them here.
    - name: Report a failed installation
      ansible.builtin.fail:
        msg: "{{ install_command.stderr or install_command.msg if install_command.rc else installation.stderr | default(installation.msg) }}"
      when: not ansible_check_mode and (install_command.rc != 0 or installation.rc | default(1) != 0)
