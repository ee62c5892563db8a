#include "tools/record/kernel_verify.h"

#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "tools/cli/client.h"
#include "tools/record/kernel_replay.h"
#include "tools/record/verdict.h"
#include "tools/record/witnesses.h"

enum { LINE_SIZE = 1024 };

static struct kernel_contents contents;

// ---- the report (docs/reference/json.md) ----

static json_t *member_json(const struct record *r, const struct core_id *id)
{
    char name[CHARTER_NAME_MAX + 1];
    return json_pack("{s:o, s:s?}", "id", json_id(id), "name", record_name(r, id, name) ? name : NULL);
}

static json_t *workers_json(const struct kernel_log *log, const struct record *r)
{
    json_t *by_id = json_object(), *list = json_array();
    for (uint32_t part = 0; part < log->task.plan.parts; part++) {
        char id[2 * CORE_ID_SIZE + 1];
        hex_encode(id, log->parts[part].worker.bytes, CORE_ID_SIZE);
        json_t *row = json_object_get(by_id, id);
        if (!row) {
            row = member_json(r, &log->parts[part].worker);
            json_object_set(by_id, id, row);
            json_array_append_new(list, row);
        }
        json_object_set_new(row, "parts", json_integer((json_int_t)field_number(row, "parts", 0) + 1));
    }
    json_decref(by_id);
    return list;
}

static json_t *source_json(const struct kernel_sources *s)
{
    json_t *defines = json_array(), *files = json_array();
    for (uint32_t i = 0; i < s->recipe.request.define_count; i++)
        json_array_append_new(defines, output_text(s->recipe.request.defines[i]));
    for (uint32_t i = 0; i < s->recipe.file_count; i++)
        json_array_append_new(files,
                              json_pack("{s:o, s:I, s:o}", "name", output_text(s->recipe.files[i].path), "bytes",
                                        (json_int_t)s->texts[i].size, "object", json_hash(&s->recipe.files[i].object)));
    return json_pack("{s:o, s:o}", "defines", defines, "files", files);
}

static json_t *inputs_json(const struct kernel_contents *k)
{
    const struct kernel_launch *launch = &k->log.task.plan.launch;
    json_t *list = json_array();
    for (uint32_t i = 0; i < launch->count; i++)
        if (kernel_is_sent(&launch->arguments[i]))
            json_array_append_new(list,
                                  json_pack("{s:s, s:I, s:o}", "name", launch->arguments[i].name, "bytes",
                                            (json_int_t)k->inputs[i].size, "object", json_hash(&k->input_objects[i])));
    return list;
}

// Each as the bits of its type, in hex digits.
static json_t *numbers_json(const struct kernel_launch *launch)
{
    json_t *list = json_array();
    for (const struct kernel_argument *a = launch->arguments; a < launch->arguments + launch->count; a++)
        if (a->kind == KERNEL_NUMBER)
            json_array_append_new(list,
                                  json_pack("{s:s, s:s, s:o}", "name", a->name, "type", kernel_types[a->type].name,
                                            "bits", json_sprintf("0x%llx", (unsigned long long)a->value)));
    return list;
}

static json_t *report_json(const struct call *call, const struct kernel_contents *k, const struct record_folder *f)
{
    const struct record *r = &f->record;
    const struct launcher_plan *plan = &k->log.task.plan;
    json_t *report = json_pack("{s:o, s:s, s:I, s:I, s:o, s:I, s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "task",
                               json_hash(&k->log.id), "kernel", k->log.task.name, "over", (json_int_t)plan->launch.over,
                               "parts", (json_int_t)plan->parts, "hash", json_hash(&k->log.results), "entries",
                               (json_int_t)r->count, "mesh", json_hash(&r->charter.id), "mesh_name", r->charter.name,
                               "made", json_time(k->log.spec.created_ms / 1000), "maker", member_json(r, &r->signer),
                               "members", workers_json(&k->log, r), "source", source_json(&k->sources), "inputs",
                               inputs_json(k), "numbers", numbers_json(&plan->launch));
    witnesses_add_origin(f, report);
    if (!call->out.json) client_make_safe(report);
    return report;
}

// ---- show ----

static void print_files(const json_t *files, const char *kind)
{
    size_t i;
    json_t *file;
    json_array_foreach(files, i, file)
    {
        char name[KERNEL_RECIPE_PATH_MAX + 1], bytes[TEXT_SIZE];
        snprintf(name, sizeof name, "%s", field_text(file, "name", ""));
        output_line(name);
        printf("%s %s (%s)\n  objects/%s\n", kind, name, text_bytes(bytes, field_number(file, "bytes", 0)),
               field_text(file, "object", ""));
    }
}

static void print_options(const json_t *report)
{
    size_t i;
    json_t *item;
    json_array_foreach(json_object_get(json_object_get(report, "source"), "defines"), i, item)
        output_wrapped(stdout, 6, "macro ", json_string_value(item));
    json_array_foreach(json_object_get(report, "numbers"), i, item)
        printf("number %s: %s with the bits %s\n", field_text(item, "name", ""), field_text(item, "type", ""),
               field_text(item, "bits", ""));
}

static void print_report(const struct call *call, const json_t *report)
{
    static const struct table_column columns[] = {{"MEMBER", false, 24}, {"ID", false, 0}, {"PARTS", true, 0}};
    char text[LINE_SIZE];
    struct table table;
    size_t i;
    json_t *member;
    snprintf(text, sizeof text, "%s of the mesh %s (%.8s) ran the kernel %s over %.0f threads at %s, as task %.8s.",
             record_member_name(json_object_get(report, "maker")), field_text(report, "mesh_name", ""),
             field_text(report, "mesh", ""), field_text(report, "kernel", ""), field_number(report, "over", 0),
             field_text(report, "made", "?"), field_text(report, "task", ""));
    output_wrapped(stdout, 0, "", text);
    printf("\nhash %s\n\n", field_text(report, "hash", ""));
    print_files(json_object_get(json_object_get(report, "source"), "files"), "source");
    print_files(json_object_get(report, "inputs"), "input");
    print_options(report);
    table_open(&table, columns, sizeof columns / sizeof *columns);
    json_array_foreach(json_object_get(report, "members"), i, member)
    {
        table_add(&table, TINT_BOLD, "%s", field_text(member, "name", "-"));
        table_add(&table, TINT_NONE, "%.8s", field_text(member, "id", ""));
        table_add(&table, TINT_NONE, "%.0f", field_number(member, "parts", 0));
    }
    printf("\n");
    table_print(&table, &call->out);
}

int kernel_record_show(struct call *call, struct record_folder *f)
{
    const enum core_err err = kernel_contents_read(&contents, f);
    json_t *report = err ? NULL : report_json(call, &contents, f);
    if (report && call->out.json) output_json(json_incref(report));
    if (report && !call->out.json) print_report(call, report);
    json_decref(report);
    kernel_log_free(&contents.log);
    return err ? record_refuse(call, f->path, err, f->why) : 0;
}

// ---- verify ----

static void print_whole(const char *path, const json_t *report)
{
    char text[LINE_SIZE + PATH_MAX], unnamed[128] = "";
    const json_t *members = json_object_get(report, "members");
    double strangers = 0;
    size_t i;
    json_t *member;
    json_array_foreach(members, i, member) strangers +=
        field_text(member, "name", NULL) ? 0 : field_number(member, "parts", 0);
    if (strangers > 0)
        snprintf(unnamed, sizeof unnamed, " The signers of %.0f parts have no certificate here.", strangers);
    snprintf(text, sizeof text,
             "%s is whole: each of the %.0f parts of the kernel %s (task %.8s) has a result that its worker signed.%s "
             "%s of the mesh %s (%.8s) signed the checkpoint.",
             path, field_number(report, "parts", 0), field_text(report, "kernel", ""), field_text(report, "task", ""),
             unnamed, record_member_name(json_object_get(report, "maker")), field_text(report, "mesh_name", ""),
             field_text(report, "mesh", ""));
    output_wrapped(stdout, 0, "", text);
}

static void print_replay(const struct kernel_replay *r, const json_t *report, const struct record *record)
{
    char name[CHARTER_NAME_MAX + 1] = "no certificate";
    if (!r->is_whole) {
        (void)record_name(record, &r->contents->log.parts[r->first].worker, name);
        output_line(name);
        printf("Part %u (%s), computed again from the source: the same bits.\n", r->first, name);
        return;
    }
    printf("All parts, computed again from the source: the same bits.\n\n%s%shash %s\n", r->totals,
           *r->totals ? "\n" : "", field_text(report, "hash", ""));
}

static int choose_parts(const struct call *call, const struct record_folder *f, struct kernel_replay *r)
{
    const char *word = call->args.word_count > 1 ? call->args.words[1] : NULL;
    const uint32_t parts = r->contents->log.task.plan.parts;
    char why[RECORD_WHY_SIZE] = "";
    uint64_t part = 0;
    if (args_has(&call->args, "proof"))
        snprintf(why, sizeof why, "--proof is for a run; a kernel's record is its own proof");
    else if (word && (!args_read_number(word, &part) || part >= parts))
        snprintf(why, sizeof why, "invalid part '%.64s': expected a number from 0 to %u", word, parts - 1);
    else if (word && !args_has(&call->args, "replay"))
        snprintf(why, sizeof why, "'%.64s' names a part to recompute: add --replay", word);
    r->is_whole = !word;
    r->first = (uint32_t)part;
    r->count = word ? 1 : parts;
    return *why ? record_refuse(call, f->path, CORE_ERR_USAGE, why) : 0;
}

static json_t *replay_json(const struct kernel_replay *r, const struct record *record, bool is_equal)
{
    json_t *o = json_pack("{s:i, s:i, s:b, s:o, s:n}", "first", (int)r->first, "parts", (int)r->count, "equal",
                          is_equal, "hash", hash_is_zero(&r->results) ? json_null() : json_hash(&r->results), "wrong");
    json_object_set_new(o, "why", output_text(is_equal || r->has_wrong_part ? NULL : r->why));
    if (!r->has_wrong_part) return o;
    const struct kernel_log_part *part = &r->contents->log.parts[r->wrong_part];
    json_t *wrong = member_json(record, &part->worker);
    json_object_set_new(wrong, "part", json_integer(r->wrong_part));
    json_object_set_new(wrong, "signed", json_hash(&part->value));
    json_object_set_new(wrong, "computed", json_hash(&r->computed));
    json_object_set_new(o, "wrong", wrong);
    return o;
}

static int refuse_replay(const struct call *call, const struct record_folder *f, struct kernel_replay *r,
                         enum core_err err)
{
    char name[CHARTER_NAME_MAX + 1] = "its worker";
    if (err == CORE_ERR_INTERRUPTED) return core_error_exit(err);
    if (r->has_wrong_part) {
        (void)record_name(&f->record, &r->contents->log.parts[r->wrong_part].worker, name);
        snprintf(r->why, sizeof r->why, "part %u: computed again from the source, it isn't the result that %s signed",
                 r->wrong_part, name);
    }
    return record_refuse(call, f->path, err, r->why);
}

static int verify_contents(struct call *call, const struct record_folder *f, json_t *report)
{
    static struct kernel_replay r;
    const bool replays = args_has(&call->args, "replay");
    r = (struct kernel_replay){.contents = &contents,
                               .seconds = args_seconds(&call->args, "timeout", DEFAULT_PART_HOURS * UINT64_C(3600))};
    int status = choose_parts(call, f, &r);
    if (status) return status;
    const enum core_err err = replays ? kernel_replay_run(call, &r) : CORE_ERR_OK;
    const bool has_verdict = !err || err == CORE_ERR_VERIFY_FAILED;
    if (replays) json_object_set_new(report, "replay", replay_json(&r, &f->record, !err));
    if (call->out.json && has_verdict) {
        output_json(json_incref(report));
        status = core_error_exit(err);
    } else if (err) {
        status = refuse_replay(call, f, &r, err);
    } else {
        print_whole(f->path, report);
        if (replays) print_replay(&r, report, &f->record);
    }
    free(r.totals);
    return status;
}

int kernel_record_verify(struct call *call, struct record_folder *f, json_t *witnesses)
{
    const enum core_err err = kernel_contents_read(&contents, f);
    json_t *report = err ? NULL : report_json(call, &contents, f);
    json_object_set(report, "witnesses", witnesses);
    const int status = err ? record_refuse(call, f->path, err, f->why) : verify_contents(call, f, report);
    json_decref(report);
    kernel_log_free(&contents.log);
    return status;
}
