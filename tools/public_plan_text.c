#include "tools/public_plan_text.h"

#include <stdarg.h>

#include "tools/cli/client.h"

enum { LABEL_WIDTH = 10 };

void public_line_print(FILE *to, const char *label, const char *format, ...)
{
    char lead[TEXT_SIZE], text[1024];
    va_list values;
    va_start(values, format);
    vsnprintf(text, sizeof text, format, values);
    va_end(values);
    output_line(text);
    snprintf(lead, sizeof lead, "%-*s", LABEL_WIDTH, label);
    output_wrapped(to, LABEL_WIDTH, lead, text);
}

static void print_risk(FILE *to, const json_t *plan)
{
    char a[TEXT_SIZE];
    const json_t *vouched = json_object_get(plan, "vouched");
    if (json_is_object(vouched))
        public_line_print(
            to, "vouched",
            "%.0f owners, for up to %.0f units a round. Two who conspire get a wrong unit summed in %.0f %% "
            "of their tries, and are excluded after any other. The stewards' samples find %.0f %% of "
            "those units in the next round; the others are replayed when the two are excluded",
            field_number(vouched, "owners", 0), field_number(vouched, "units", 0),
            100 * field_number(vouched, "pair_chance", 0), 100 * field_number(vouched, "sample_chance", 0));
    if (field_number(plan, "units", 0) < 2) {
        public_line_print(to, "risk", "none from guests without a vouch, since they confirm no unit");
        return;
    }
    public_line_print(to, "risk",
                      "a round sums a wrong unit with a chance of at most %.2g (%.2g wrong units in the whole run), "
                      "if %s deliver in time",
                      field_number(plan, "wrong_chance", 0), field_number(plan, "wrong_units", 0),
                      text_things(a, field_number(plan, "honest", 0), "honest guest"));
}

static void print_data(FILE *to, const json_t *plan)
{
    char a[TEXT_SIZE];
    char b[TEXT_SIZE];
    const json_t *shards = json_object_get(plan, "shards");
    const json_t *parent = json_object_get(plan, "continues");
    if (json_is_object(parent))
        public_line_print(to, "continues", "run %s after round %.0f, with the parameters %s",
                          field_text(parent, "run", ""), field_number(parent, "round", 0),
                          field_text(parent, "params_hash", ""));
    public_line_print(to, "data", "%.8s; source: %s; licence: %s", field_text(plan, "data", "unstored"),
                      field_text(plan, "source", "not stated"), field_text(plan, "licence", "not stated"));
    if (json_is_object(shards))
        public_line_print(to, "shards", "%.0f with %s, which each steward keeps; a guest keeps %s of them",
                          field_number(shards, "count", 0), text_bytes(a, field_number(shards, "bytes", 0)),
                          text_bytes(b, field_number(shards, "kept_bytes", 0)));
}

void public_plan_print(FILE *to, const json_t *plan)
{
    char a[TEXT_SIZE], b[TEXT_SIZE], c[TEXT_SIZE], d[TEXT_SIZE];
    const json_t *bytes = json_object_get(plan, "round_bytes");
    const double rounds = field_number(plan, "rounds", 0), most_s = field_number(plan, "round_most_s", 0);
    public_line_print(to, "model", "%s, %s parameters", field_text(plan, "model", "?"),
                      text_count(a, field_number(plan, "parameters", 0)));
    public_line_print(to, "profile", "%s, with %s", field_text(plan, "profile", "unknown to this release"),
                      field_text(plan, "optimizer", "?"));
    print_data(to, plan);
    public_line_print(to, "units", "%.0f a round for %s, each of %s and %s tokens", field_number(plan, "units", 0),
                      text_things(a, field_number(plan, "honest", 0), "honest guest"),
                      text_things(b, field_number(plan, "inner_steps", 0), "step"),
                      text_count(c, field_number(plan, "unit_tokens", 0)));
    print_risk(to, plan);
    public_line_print(to, "guest", "receives %s a round, sends %s on average and %s at most, needs %s of memory",
                      text_bytes(a, field_number(bytes, "guest_receives", 0)),
                      text_bytes(b, field_number(bytes, "guest_sends", 0)),
                      text_bytes(c, field_number(bytes, "guest_sends_most", 0)),
                      text_bytes(d, field_number(plan, "guest_memory_bytes", 0)));
    public_line_print(to, "steward", "receives %s a round, sends %s, needs %s of memory",
                      text_bytes(a, field_number(bytes, "steward_receives", 0)),
                      text_bytes(b, field_number(bytes, "steward_sends", 0)),
                      text_bytes(c, field_number(plan, "steward_memory_bytes", 0)));
    public_line_print(to, "time", "%s for a unit, and up to %s for a round with its exchange: up to %s for %s",
                      text_seconds(a, field_number(plan, "deadline_s", 0)), text_seconds(b, most_s),
                      text_seconds(c, most_s * rounds), text_things(d, rounds, "round"));
}
