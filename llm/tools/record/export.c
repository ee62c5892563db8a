#include "llm/tools/record/export.h"

#include "llm/tools/record/public_log.h"
#include "llm/tools/verbs.h"
#include "tools/cli/client.h"
#include "tools/record/verdict.h"

enum { LINE_SIZE = 1024 };

void record_export_announce(const struct record_draft *d, const json_t *about)
{
    const json_t *members = json_object_get(about, "members");
    char text[LINE_SIZE], names[256] = "";
    size_t i, at = 0;
    json_t *name;
    if (d->call->out.quiet) return;
    json_array_foreach(members, i, name)
    {
        if (at < sizeof names - 72)
            at += (size_t)snprintf(names + at, sizeof names - at, "%s%s", i ? ", " : "", json_string_value(name));
        else if (i + 1 == json_array_size(members))
            snprintf(names + at, sizeof names - at, " and others");
    }
    output_safe(names);
    snprintf(
        text, sizeof text,
        "Whoever gets %s learns of %zu member%s (%s): names, ids and certificates, which of them share a host or a "
        "site, how far apart they are in the network, what each trained in which round, and how it voted.%s",
        d->folder, json_array_size(members), json_array_size(members) == 1 ? "" : "s", names,
        field_true(about, "data") ? " The text that they trained on is in it." : "");
    output_wrapped(stderr, 0, "", text);
}

static int export_once(struct record_draft *d, struct witnesses *witnesses, json_t **answer)
{
    const struct args *args = &d->call->args;
    struct record_folder f;
    int status = record_draft_receive(
        d, "record_export", json_pack("{s:s, s:b}", "run", args->words[0], "no_objects", args_has(args, "no-objects")),
        record_export_announce, answer);
    if (status) return status;
    const enum core_err err = record_folder_open_log(&f, d->path);
    status = err ? record_refuse(d->call, d->folder, err, f.why) : witnesses_ask(witnesses, &f, (struct slice){0}, d);
    if (!status) witnesses_add_origin(&f, *answer);
    record_folder_close(&f);
    return status ? status : record_draft_publish(d);
}

int command_record_export(struct call *call)
{
    static struct witnesses witnesses;
    const char *folder = args_text(&call->args, "output", NULL);
    struct record_draft d;
    json_t *answer = NULL;
    char bytes[TEXT_SIZE];
    if (!folder) {
        output_error(&call->out, "USAGE", "'record export' needs an output folder: -o DIR");
        return core_error_exit(CORE_ERR_USAGE);
    }
    int status = witnesses_read(call, true, &witnesses);
    if (status) return status;
    if (sign_start()) return record_refuse(call, folder, CORE_ERR_FAILED, "libsodium doesn't start");
    client_catch_interrupts();
    struct public_log log = {0};
    if (args_has(&call->args, "follow")) status = record_follow_prepare(call, folder);
    if (!status) status = public_log_find(&log, call, call->args.words[0]);
    if (!status && log.run[0]) status = record_export_public(&log, folder, &witnesses);
    public_log_free(&log);
    if (status || log.run[0]) return status;
    if (args_has(&call->args, "follow")) return record_export_follow(call, folder, &witnesses);
    status = record_draft_open(&d, call, folder, "-o");
    if (!status) status = export_once(&d, &witnesses, &answer);
    record_draft_close(&d);
    if (!status && call->out.json) {
        output_json(json_incref(answer));
    } else if (!status) {
        witnesses_note_origin(call, answer);
        output_note(&call->out, "Wrote %s, %s, up to height %.0f. Anybody checks it: mycel record verify %s", d.folder,
                    text_bytes(bytes, field_number(answer, "bytes", 0)), field_number(answer, "height", 0), d.folder);
    }
    json_decref(answer);
    return status ? status : witnesses_status(&witnesses);
}
