// `credits DIR`: the trainers of one recorded run, by the tokens that they have earned.
#include <string.h>

#include "core/json_values.h"
#include "llm/record/public_story.h"
#include "llm/record/story.h"
#include "llm/tools/record/public_record.h"
#include "llm/tools/record/record.h"
#include "tools/cli/client.h"
#include "tools/cli/csv.h"
#include "tools/record/verdict.h"

enum { SHOWN_MOST = 25 };

static void print_csv(const json_t *members, bool is_public)
{
    size_t i;
    const json_t *m;
    printf("name,id,units,tokens%s\r\n", is_public ? ",excluded" : "");
    json_array_foreach(members, i, m)
    {
        csv_text(stdout, field_text(m, "name", ""));
        putchar(',');
        csv_text(stdout, field_text(m, "id", ""));
        printf(",%.0f,%.0f", field_number(m, "units", 0), field_number(m, "tokens", 0));
        if (is_public) printf(",%s", field_true(m, "excluded") ? "true" : "false");
        printf("\r\n");
    }
}

static void print_table(const json_t *members, bool is_public, const struct output *out)
{
    const struct table_column columns[] = {{is_public ? "GUEST" : "MEMBER", false, 28},
                                           {"KEY", false, 0},
                                           {"UNITS", true, 0},
                                           {"TOKENS", true, 0},
                                           {"SHARE", true, 0}};
    const size_t count = json_array_size(members), shown = is_public && count > SHOWN_MOST ? SHOWN_MOST : count;
    char text[TEXT_SIZE];
    struct table table;
    double all = 0;
    for (size_t i = 0; i < count; i++) all += field_number(json_array_get(members, i), "tokens", 0);
    table_open(&table, columns, sizeof columns / sizeof *columns);
    for (size_t i = 0; i < shown; i++) {
        const json_t *m = json_array_get(members, i);
        table_add(&table, TINT_BOLD, "%s%s", field_true(m, "excluded") ? "(excluded) " : "",
                  field_text(m, "name", "-"));
        table_add(&table, TINT_NONE, "%.16s", field_text(m, "id", ""));
        table_add(&table, TINT_NONE, "%.0f", field_number(m, "units", 0));
        table_add(&table, TINT_NONE, "%s", text_count(text, field_number(m, "tokens", 0)));
        table_add(&table, TINT_NONE, "%.1f%%", all > 0 ? 100 * field_number(m, "tokens", 0) / all : 0);
    }
    table_print(&table, out);
    if (shown < count) printf("%zu more guests have credit; --json and --as csv list all.\n", count - shown);
    if (is_public) output_note(out, "Guests choose their own names, so only the key identifies one.");
}

// Takes `members`.
static int report(struct call *call, const struct record_folder *f, json_t *members)
{
    const struct core_hash run = record_job(&f->record);
    const bool is_public = record_folder_is_public(f);
    if (!members) return record_refuse(call, f->path, CORE_ERR_NO_MEMORY, "");
    if (call->out.json)
        output_json(json_pack("{s:o, s:b, s:O}", "run", json_hash(&run), "public", is_public, "members", members));
    else if (args_text(&call->args, "as", "text")[0] == 'c')
        print_csv(members, is_public);
    else
        print_table(members, is_public, &call->out);
    json_decref(members);
    return 0;
}

// An ordinary record lists what each member has trained, whatever audits have found since.
static int report_ordinary(struct call *call, struct record_folder *f)
{
    json_t *story;
    const enum core_err err = record_tell(&f->record, &story, f->why);
    if (err) return record_refuse(call, f->path, err, f->why);
    const bool has_wrong_work =
        json_is_object(json_object_get(story, "wrong_work")) || json_array_size(json_object_get(story, "wrong"));
    const int status = has_wrong_work ? record_refuse(call, f->path, CORE_ERR_UNSUPPORTED,
                                                      "audits have found wrong work in this run, so not all units earn "
                                                      "credit; give 'mycel credits' on one of its members")
                                      : report(call, f, json_incref(json_object_get(story, "members")));
    json_decref(story);
    return status;
}

int record_credits(struct call *call, struct record_folder *f)
{
    if (!record_folder_is_public(f)) return report_ordinary(call, f);
    struct public_reader reader = {0};
    int status = public_record_read(call, f, &reader);
    if (!status) status = report(call, f, public_story_contributors(&reader, UINT32_MAX));
    fflush(stdout);
    if (!status && !call->out.quiet) public_record_note_unfinished(stderr, &reader);
    public_reader_close(&reader);
    return status;
}
