// generate: continues a text.
#include "core/defaults.h"
#include "llm/tools/verbs.h"
#include "llm/tools/serve/answer.h"
#include "llm/tools/serve/with_documents.h"

// For a call without --run: the newest run that has closed a round, since before that it knows no more than its seed.
// 0, or the exit status with the reason printed.
static int newest_run(struct call *call, char run[65])
{
    json_t *answer;
    int status = client_ask(call, "runs", NULL, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    const json_t *runs = json_object_get(answer, "runs"), *best = NULL;
    const size_t count = json_array_size(runs);
    for (size_t i = 0; i < count; i++) {
        const json_t *candidate = json_array_get(runs, i);
        if (field_number(candidate, "round", 0) < 1 || json_is_object(json_object_get(candidate, "program"))) continue;
        if (!best || field_number(candidate, "age_s", 0) <= field_number(best, "age_s", 0)) best = candidate;
    }
    if (best)
        snprintf(run, 65, "%s", field_text(best, "id", ""));
    else
        output_error(&call->out, "NOT_FOUND", "%s",
                     count ? "no run has finished a round yet; 'mycel runs' shows their progress"
                           : "there is no run to generate from; 'mycel train --data FILE' starts one");
    json_decref(answer);
    return best ? 0 : core_error_exit(CORE_ERR_NOT_FOUND);
}

int command_generate(struct call *call)
{
    const struct args *args = &call->args;
    const char *prompt = answer_prompt(call, ""), *model;
    char run[65] = "";
    int status = 0;
    client_catch_interrupts();
    if (!prompt) return core_error_exit(CORE_ERR_USAGE);
    if (args_has(args, "run") && args_has(args, "model")) {
        output_error(&call->out, "USAGE", "--run and --model are mutually exclusive; give one of them");
        return core_error_exit(CORE_ERR_USAGE);
    }
    if (args_has(args, "run"))
        snprintf(run, sizeof run, "%s", args_text(args, "run", ""));
    else if (!args_has(args, "model") && (status = newest_run(call, run)) != 0)
        return status;
    if (run[0] && (status = answer_fetch_run(call, run)) != 0) return status;
    if ((status = answer_model(call, &model)) || (status = with_documents_open(call))) return status;
    json_t *text = json_string(prompt), *fields = answer_fields(call, model);
    if (!text) {
        json_decref(fields);
        output_error(&call->out, "MALFORMED", "the prompt isn't UTF-8 text");
        return core_error_exit(CORE_ERR_MALFORMED);
    }
    json_object_set_new(fields, "prompt", text);
    if (run[0]) json_object_set_new(fields, "run", json_string(run));
    if (!args_has(args, "max-tokens")) json_object_set_new(fields, "max_tokens", json_integer(DEFAULT_GENERATE_TOKENS));
    return answer_print(call, "generate", fields, prompt, NULL);
}
