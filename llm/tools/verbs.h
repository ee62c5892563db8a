// Command functions of the language-model application, one for each of its rows. They return the exit status.
#ifndef LLM_TOOLS_VERBS_H
#define LLM_TOOLS_VERBS_H

#include "tools/cli/verbs.h"

int command_train(struct call *call);
int command_runs(struct call *call);
int command_runs_show(struct call *call);
int command_runs_verify(struct call *call);
int command_runs_watch(struct call *call);
int command_runs_pause(struct call *call);
int command_runs_resume(struct call *call);
int command_runs_cancel(struct call *call);
int command_runs_remove(struct call *call);
int command_generate(struct call *call);
int command_chat(struct call *call);
int command_model_add(struct call *call);
int command_model_export(struct call *call);
int command_model_ls(struct call *call);
int command_model_show(struct call *call);
int command_model_remove(struct call *call);
int command_serve(struct call *call);
int command_serve_from(struct call *call);  // `serve --from`
int command_serve_ls(struct call *call);
int command_serve_show(struct call *call);
int command_serve_stop(struct call *call);
int command_serve_key_for(struct call *call);  // `serve --key-for`
int command_serve_keys(struct call *call);
int command_serve_revoke(struct call *call);
int command_serve_receipt(struct call *call);
int command_serve_verify(struct call *call);
int command_data_add(struct call *call);
int command_data_show(struct call *call);
int command_record_export(struct call *call);

#endif
