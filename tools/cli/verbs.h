// Command functions, one for each row of the command table. They return the exit status.
#ifndef TOOLS_CLI_VERBS_H
#define TOOLS_CLI_VERBS_H

#include "tools/cli/call.h"

int command_init(struct call *call);
int command_up(struct call *call);
int command_join(struct call *call);
int command_rename(struct call *call);
int command_leave(struct call *call);
int command_down(struct call *call);
int command_invite(struct call *call);
int command_invite_ls(struct call *call);
int command_invite_revoke(struct call *call);
int command_status(struct call *call);
int command_doctor(struct call *call);
int command_peers(struct call *call);
int command_hw(struct call *call);
int command_peers_forget(struct call *call);
int command_ping(struct call *call);
int command_ping_path(struct call *call);
int command_logs(struct call *call);
int command_script_logs(struct call *call);
int command_map(struct call *call);
int command_trace(struct call *call);
int command_top(struct call *call);
int command_store_put(struct call *call);
int command_store_get(struct call *call);
int command_store_ls(struct call *call);
int command_store_pin(struct call *call);
int command_store_unpin(struct call *call);
int command_store_rm(struct call *call);
int command_render(struct call *call);
int command_task_run(struct call *call);
int command_task_get(struct call *call);
int command_task_ls(struct call *call);
int command_task_show(struct call *call);
int command_task_logs(struct call *call);
int command_task_cancel(struct call *call);
int command_task_hold(struct call *call);
int command_cc(struct call *call);
int command_job_run(struct call *call);
int command_job_shell(struct call *call);
int command_job_port(struct call *call);
int command_job_ssh_config(struct call *call);
int command_job_ssh_proxy(struct call *call);
int command_job_ls(struct call *call);
int command_job_usage(struct call *call);
int command_job_logs(struct call *call);
int command_job_cancel(struct call *call);
int command_job_wait(struct call *call);
int command_job_delete_spool(struct call *call);
int command_torchrun(struct call *call);
int cc_main(struct call *call, size_t count, const char *const *words);  // the words behind `cc`
int command_kernel_run(struct call *call);
int command_kernel_check(struct call *call);
int command_kernel_prepare(struct call *call);
int command_kernel_compile(struct call *call);
int command_kernel_describe(struct call *call);
int command_kernel_holder(struct call *call);
int command_kernel_note(struct call *call);
int command_kernel_launcher(struct call *call);
int command_record_credits(struct call *call);  // `credits DIR`
int command_record_show(struct call *call);
int command_record_verify(struct call *call);
int command_record_cosign(struct call *call);
int command_record_compile(struct call *call);
int command_data_offer(struct call *call);
int command_data_log(struct call *call);
int command_data_ls(struct call *call);
int command_data_remove(struct call *call);
int command_council_propose(struct call *call);
int command_council_vote(struct call *call);
int command_council_ls(struct call *call);
int command_council_heirs(struct call *call);
int command_council_shut_out(struct call *call);
int command_credits(struct call *call);
int command_bench(struct call *call);
int command_lab(struct call *call);
int command_conf(struct call *call);
int command_version(struct call *call);
int command_open(struct call *call);
int command_lend(struct call *call);
int command_mine(struct call *call);
int command_mine_ls(struct call *call);
int command_mine_remove(struct call *call);
int command_lend_pause(struct call *call);
int command_lend_drain(struct call *call);
int command_lend_delete_spool(struct call *call);
int command_lend_resume(struct call *call);
int command_lend_reset(struct call *call);
int command_completion(struct call *call);
int command_help(struct call *call);

#endif
