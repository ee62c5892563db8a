// runs: lists runs, shows a run or a round, replays it, and sends commands to it.
#include <string.h>

#include "llm/tools/train/public_run_text.h"
#include "llm/tools/verbs.h"
#include "node/overview/absence.h"
#include "tools/look/follow.h"
#include "llm/tools/wrong_work_flag.h"

static enum tint state_tint(const char *state)
{
    if (strcmp(state, "running") == 0 || strcmp(state, "done") == 0) return TINT_GOOD;
    return strcmp(state, "cancelled") == 0 ? TINT_BAD : TINT_WARN;
}

// A run that taught a model may have been cancelled because it had learned enough; only its maker's peer knows that.
static const char *state_said(const json_t *run)
{
    const char *state = field_text(run, "state", "?");
    const bool usable = field_text(run, "base", NULL) && field_number(run, "round", 0) > 0;
    const bool ended = strcmp(state, "cancelled") == 0 && usable && !json_is_object(json_object_get(run, "failure"));
    return ended ? "ended" : state;
}

int command_runs(struct call *call)
{
    json_t *answer;
    int status = client_ask(call, "runs", NULL, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    size_t i;
    json_t *run;
    bool named = false;
    json_array_foreach(json_object_get(answer, "runs"), i, run) named |= field_text(run, "name", NULL) != NULL;
    const struct table_column columns[] = {
        {"ID", false, 0},   {"STATE", false, 0}, {named ? "NAME" : "MODEL", false, 32},
        {"ROUND", true, 0}, {"LOSS", true, 0},   {"VAL LOSS", true, 0},
        {"TOK/S", true, 0}, {"PEERS", true, 0},  {"AGE", true, 0},
    };
    struct table table;
    table_open(&table, columns, sizeof columns / sizeof columns[0]);
    json_array_foreach(json_object_get(answer, "runs"), i, run)
    {
        char text[TEXT_SIZE];
        const char *state = state_said(run);
        table_add(&table, TINT_BOLD, "%.8s", field_text(run, "id", ""));
        table_add(&table, state_tint(state), "%s", state);
        table_add(&table, TINT_NONE, "%s", named ? field_text(run, "name", "-") : field_text(run, "model", "?"));
        table_add(&table, TINT_NONE, "%.0f/%.0f", field_number(run, "round", 0), field_number(run, "rounds", 0));
        table_add(&table, TINT_NONE, "%s", text_loss(text, field_number(run, "loss", -1)));
        table_add(&table, TINT_NONE, "%s", text_loss(text, field_number(run, "val_loss", -1)));
        table_add(&table, TINT_NONE, "%s%s", text_count(text, field_number(run, "tokens_per_s", 0)),
                  json_is_object(json_object_get(run, "program")) ? " rows" : "");
        table_add(&table, TINT_NONE, "%.0f", field_number(run, "peers", 0));
        table_add(&table, TINT_NONE, "%s", text_seconds(text, field_number(run, "age_s", -1)));
    }
    size_t count = i;
    table_print(&table, &call->out);
    if (count == 0) output_note(&call->out, "No runs yet; 'mycel train --data FILE' starts one.");
    json_array_foreach(json_object_get(answer, "runs"), i, run)
    {
        char text[512];
        const json_t *wait = json_object_get(run, "waiting"), *failure = json_object_get(run, "failure");
        const bool failed = json_is_object(failure);
        char lead[32];
        snprintf(lead, sizeof lead, "%.8s ", field_text(run, "id", ""));
        if (!call->out.quiet) follow_print_wrong_work(stderr, lead, run);
        if (!failed && !json_is_object(wait)) continue;
        client_describe_wait(&call->out, text, sizeof text, failed ? failure : wait);
        snprintf(lead, sizeof lead, "%.8s %s", field_text(run, "id", ""), failed ? "failed: " : client_wait_lead(wait));
        if (!call->out.quiet) output_wrapped(stderr, (unsigned)strlen(lead), lead, text);
    }
    json_decref(answer);
    return status;
}

static void print_commits(const json_t *round, const struct output *out)
{
    const char *read = json_object_get(round, "program") ? "ROWS" : "TOKENS";
    const struct table_column columns[] = {
        {"SLOT", true, 0},   {"PEER", false, 16}, {"ID", false, 0},      {read, true, 0},
        {"WEIGHT", true, 0}, {"LOSS", true, 0},   {"UPDATE", false, 16},
    };
    const json_t *commits = json_object_get(round, "commits");
    if (json_array_size(commits) == 0) return;
    struct table table;
    table_open(&table, columns, sizeof columns / sizeof columns[0]);
    size_t i;
    json_t *commit;
    json_array_foreach(commits, i, commit)
    {
        char text[TEXT_SIZE];
        table_add(&table, TINT_NONE, "%.0f", field_number(commit, "slot", 0));
        table_add(&table, TINT_BOLD, "%s", field_text(commit, "peer", ""));
        table_add(&table, TINT_NONE, "%.8s", field_text(commit, "id", ""));
        table_add(&table, TINT_NONE, "%s", text_count(text, field_number(commit, "tokens", 0)));
        table_add(&table, TINT_NONE, "%.0f", field_number(commit, "weight", 0));
        table_add(&table, TINT_NONE, "%s", text_loss(text, field_number(commit, "loss", -1)));
        const double checked = field_number(commit, "checked", -1);
        if (checked < 0)
            table_add(&table, TINT_NONE, "%.16s", field_text(commit, "update_root", ""));
        else
            table_add(&table, TINT_NONE, "checked slot %.0f", checked);
    }
    printf("\n");
    table_print(&table, out);
}

static void print_one_round(const json_t *round, const struct output *out)
{
    char a[TEXT_SIZE], b[TEXT_SIZE];
    printf("%-9s %.0f, attempt %.0f, %s, %s\n", "round", field_number(round, "round", 0),
           field_number(round, "attempt", 0), text_things(b, field_number(round, "peers", 0), "peer"),
           text_seconds(a, field_number(round, "seconds", -1)));
    printf("%-9s %s, held out %s\n", "loss", text_loss(a, field_number(round, "loss", -1)),
           text_loss(b, field_number(round, "val_loss", -1)));
    printf("%-9s %s\n", "params", field_text(round, "params_hash", "-"));
    printf("%-9s %s\n", "manifest", field_text(round, "manifest", "-"));
    print_commits(round, out);
}

// Whether some members read more texts a step than others.
static bool uneven(const json_t *slots)
{
    size_t i;
    json_t *slot;
    json_array_foreach(slots, i, slot)
    {
        if (field_number(slot, "windows", 0) != field_number(json_array_get(slots, 0), "windows", 0)) return true;
    }
    return false;
}

static void print_slots(const json_t *run, const struct output *out)
{
    static const struct table_column columns[] = {{"SLOT", true, 0},   {"PEER", false, 16}, {"ID", false, 0},
                                                  {"STATE", false, 0}, {"MISSED", true, 0}, {"BATCH", true, 0}};
    const json_t *slots = json_object_get(run, "slots");
    if (json_array_size(slots) == 0) return;
    const bool batches = uneven(slots);
    struct table table;
    table_open(&table, columns, sizeof columns / sizeof columns[0] - !batches);
    size_t i;
    json_t *slot;
    json_array_foreach(slots, i, slot)
    {
        table_add(&table, TINT_NONE, "%.0f", field_number(slot, "slot", 0));
        table_add(&table, TINT_BOLD, "%s", field_text(slot, "peer", ""));
        table_add(&table, TINT_NONE, "%.8s", field_text(slot, "id", ""));
        table_add(&table, TINT_NONE, "%s%s%s", field_true(slot, "slow") ? "slow" : field_text(slot, "state", "?"),
                  field_true(slot, "rests") ? ", rests" : "", field_true(slot, "fresh") ? ", fresh" : "");
        table_add(&table, TINT_NONE, "%.0f", field_number(slot, "absent", 0));
        if (batches) table_add(&table, TINT_NONE, "%.0f", field_number(slot, "windows", 0));
    }
    printf("\n");
    table_print(&table, out);
}

static void print_one_run(const json_t *run, const struct output *out)
{
    const char *state = state_said(run);
    char a[TEXT_SIZE], b[TEXT_SIZE], peers[TEXT_SIZE];
    printf("%-9s %s\n", "run", field_text(run, "id", ""));
    if (field_text(run, "name", NULL)) printf("%-9s %s\n", "name", field_text(run, "name", ""));
    printf("%-9s %s%s%s, round %.0f of %.0f, started %s ago\n", "state", output_tint(out, state_tint(state)), state,
           output_plain(out), field_number(run, "round", 0), field_number(run, "rounds", 0),
           text_seconds(a, field_number(run, "age_s", -1)));
    const json_t *wait = json_object_get(run, "waiting");
    const char *lead = client_wait_lead(wait);
    char text[512];
    client_describe_wait(out, text, sizeof text, wait);
    if (json_is_object(wait)) output_wrapped(stdout, (unsigned)strlen(lead), lead, text);
    const json_t *failure = json_object_get(run, "failure");
    client_describe_wait(out, text, sizeof text, failure);
    if (json_is_object(failure)) output_wrapped(stdout, 10, "failed    ", text);
    follow_print_wrong_work(stdout, "wrong     ", run);
    if (client_list_resting(text, sizeof text, run)) output_wrapped(stdout, 10, "rests     ", text);
    printf("%-9s %s, %s parameters\n", "model", field_text(run, "model", "?"),
           text_count(a, field_number(run, "parameters", 0)));
    const char *own = field_text(run, "private", NULL);
    const json_t *program = json_object_get(run, "program");
    const bool by_script = json_is_object(program);
    if (by_script)
        printf("%-9s %.0f rows, step %.0f of %.0f; its units are signed, not checked\n", "script",
               field_number(program, "rows", 0), field_number(program, "step", 0), field_number(program, "steps", 0));
    else
        printf("%-9s %s%s\n", "data", own ? "private, each peer's own: " : "",
               own ? own : field_text(run, "data", "-"));
    printf("%-9s %s, held out %s\n", "loss", text_loss(a, field_number(run, "loss", -1)),
           text_loss(b, field_number(run, "val_loss", -1)));
    if (follow_describe_test(text, sizeof text, json_object_get(run, "test")))
        output_wrapped(stdout, 10, "test      ", text);
    const json_t *baselines = json_object_get(run, "baselines");
    if (json_is_object(baselines))
        printf("%-9s unigram %.2f, bigram %.2f, trigram %.2f\n", "counting", field_number(baselines, "unigram", -1),
               field_number(baselines, "bigram", -1), field_number(baselines, "trigram", -1));
    printf("%-9s %s seen, %s/s, %s, %s sent from here\n", by_script ? "rows" : "tokens",
           text_count(a, field_number(run, "tokens", 0)), text_count(b, field_number(run, "tokens_per_s", 0)),
           text_things(peers, field_number(run, "peers", 0), "peer"),
           text_bytes(text, field_number(run, "bytes_sent", 0)));
    if (field_true(run, "sparse")) printf("%-9s sparse, since bandwidth is low\n", "updates");
    if (follow_describe_speedup(text, sizeof text, run)) output_wrapped(stdout, 10, "speed-up  ", text);
    printf("%-9s %s\n", "params", field_text(run, "params_hash", "-"));
    print_slots(run, out);
    const json_t *idle = json_object_get(run, "not_training"), *member;
    size_t i;
    if (json_array_size(idle)) printf("\nnot training:\n");
    json_array_foreach(idle, i, member)
    {
        snprintf(text, sizeof text, "%s: %s", field_text(member, "peer", "?"), field_text(member, "cause", ""));
        output_wrapped(stdout, 4, "    ", text);
    }
}

static void print_scripts(const json_t *scripts)
{
    char text[1024];
    const json_t *row;
    size_t i;
    if (json_array_size(scripts)) printf("\nscripts:\n");
    json_array_foreach(scripts, i, row)
    {
        snprintf(text, sizeof text, "%s %s", field_text(row, "peer", "?"), field_text(row, "text", ""));
        output_wrapped(stdout, 4, "    ", text);
        snprintf(text, sizeof text, "%s; %s", field_text(row, "device", ""), field_text(row, "versions", ""));
        if (field_text(row, "device", "")[0]) output_wrapped(stdout, 6, "      ", text);
        for (const char *line = field_text(row, "lines", ""); *line; line += strspn(line, "\n")) {
            const size_t size = strcspn(line, "\n");
            printf("      | %.*s\n", (int)size, line);
            line += size;
        }
        if (field_text(row, "advice", NULL)) output_wrapped(stdout, 6, "      ", field_text(row, "advice", ""));
    }
}

// Only an unfinished run of programs has scripts.
static void add_scripts(const struct call *call, json_t *run)
{
    json_t *fields = json_pack("{s:s}", "run", field_text(run, "id", ""));
    json_t *answer = client_ask_quietly(call->home, "script_members", fields, CLIENT_PATIENCE_MS);
    if (json_object_get(answer, "members")) json_object_set(run, "scripts", json_object_get(answer, "members"));
    json_decref(answer);
}

static int show_public(const struct call *call, json_t *answer, bool one_round, int status)
{
    if (call->out.json)
        output_json(json_incref(answer));
    else if (one_round)
        public_round_print(answer, &call->out);
    else
        public_run_print(answer, &call->out);
    json_decref(answer);
    return status;
}

int command_runs_show(struct call *call)
{
    const struct args *args = &call->args;
    json_t *answer, *fields = json_pack("{s:s}", "run", args->words[0]);
    bool one_round = args_has(args, "round");
    if (one_round) json_object_set_new(fields, "round", json_integer((json_int_t)args_number(args, "round", 0)));
    int status = client_ask(call, "runs_show", fields, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (json_object_get(answer, "public")) return show_public(call, answer, one_round, status);
    json_t *peers = one_round ? NULL : client_ask_quietly(call->home, "peers", NULL, CLIENT_PATIENCE_MS);
    if (peers) json_object_set_new(answer, "not_training", absence_list(answer, json_object_get(peers, "peers")));
    json_decref(peers);
    if (!one_round) add_scripts(call, answer);
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    if (one_round)
        print_one_round(answer, &call->out);
    else
        print_one_run(answer, &call->out);
    print_scripts(json_object_get(answer, "scripts"));
    json_decref(answer);
    return status;
}

static void print_verdict(const json_t *answer, const struct output *out)
{
    bool equal = field_true(answer, "equal");
    const bool is_public = json_object_get(answer, "unit");
    printf("round %.0f, ", field_number(answer, "round", 0));
    if (is_public)
        printf("unit %.0f", field_number(answer, "unit", 0));
    else
        printf("slot %.0f (%s)", field_number(answer, "slot", 0), field_text(answer, "peer", "?"));
    printf(": %s%s%s\n", output_tint(out, equal ? TINT_GOOD : TINT_BAD), equal ? "equal" : "DIFFERS",
           output_plain(out));
    printf("  committed  %s\n", field_text(answer, "update_root", "-"));
    printf("  replayed   %s\n", field_text(answer, "replayed_root", "-"));
    if (is_public && !equal) printf("  this steward reports it, so the others replay the unit, too\n");
    const char *state = field_text(answer, "state", NULL);
    if (state) printf("  its state: %s\n", state);
    const char *shards = field_text(answer, "shards", "");
    if (strcmp(shards, "different") == 0) printf("  it sent other bytes than these steps give\n");
    if (strcmp(shards, "unchecked") == 0)
        printf("  the bytes that it sent are unchecked: no member has its residual\n");
    if (equal || !field_text(answer, "tensor", NULL)) return;
    printf("  first tensor that differs: %s\n", field_text(answer, "tensor", "?"));
    printf("    committed  %s\n    replayed   %s\n", field_text(answer, "tensor_hash", "-"),
           field_text(answer, "replayed_hash", "-"));
}

int command_runs_verify(struct call *call)
{
    const struct args *args = &call->args;
    json_t *fields = json_pack("{s:s}", "run", args->words[0]);
    static const char *const numbers[] = {"round", "slot", "unit"};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (args_has(args, numbers[i]))
            json_object_set_new(fields, numbers[i], json_integer((json_int_t)args_number(args, numbers[i], 0)));
    struct client c;
    client_catch_interrupts();
    int status = client_open(&c, call), final = 0;
    if (status) {
        json_decref(fields);
        return status;
    }
    status = client_send(&c, "runs_verify", fields);
    for (bool last = false; status == 0 && !last;) {
        json_t *answer;
        status = client_next(&c, -1, &answer, &last, &final);
        if (!answer) break;
        if (!call->out.json) client_make_safe(answer);
        if (!last)
            output_note(&call->out, "%s: %s", field_text(answer, "stage", ""), field_text(answer, "detail", ""));
        else if (call->out.json)
            output_json(json_incref(answer));
        else
            print_verdict(answer, &call->out);
        json_decref(answer);
    }
    client_close(&c);
    return status ? status : final;
}

int command_runs_watch(struct call *call)
{
    struct client c;
    client_catch_interrupts();
    int status = client_open(&c, call);
    if (status) return status;
    char run[65];
    json_t *fields = json_pack("{s:s, s:b}", "run", call->args.words[0], "progress", follow_shows_bar(&call->out));
    status = client_send(&c, "attach", wrong_work_flag_add(call, fields));
    if (status == 0) status = follow_run(&c, false, run);
    client_close(&c);
    return status;
}

enum { REMOVE_PATIENCE_MS = 70000 };  // the daemon waits a minute for a run that is still being written

static int send_run_command(struct call *call, const char *verb, int patience_ms)
{
    json_t *answer;
    int status = client_ask(call, verb, json_pack("{s:s}", "run", call->args.words[0]), patience_ms, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    const char *state = field_text(answer, "state", "?");
    printf("%.8s  %s%s\n", field_text(answer, "id", ""), state,
           strcmp(state, "given up") == 0 ? " here; the others will follow when they are back" : "");
    json_decref(answer);
    return status;
}

int command_runs_pause(struct call *call)
{
    return send_run_command(call, "runs_pause", CLIENT_PATIENCE_MS);
}

int command_runs_resume(struct call *call)
{
    return send_run_command(call, "runs_resume", CLIENT_PATIENCE_MS);
}

int command_runs_cancel(struct call *call)
{
    return send_run_command(call, "runs_cancel", CLIENT_PATIENCE_MS);
}

int command_runs_remove(struct call *call)
{
    return send_run_command(call, "runs_remove", REMOVE_PATIENCE_MS);
}
