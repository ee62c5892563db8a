// data ls and data rm, for the named texts of the application and for offers.
#include "tools/application.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/store/offers.h"

int command_data_ls(struct call *call)
{
    static const struct table_column columns[] = {
        {"NAME", false, 31}, {"PRIVATE", false, 0}, {"DOCUMENTS", true, 0}, {"SIZE", true, 0}, {"ADDED", false, 0}};
    const bool has_texts = application_get()->drivers != NULL;
    json_t *answer = has_texts ? NULL : json_object();
    int status = has_texts ? client_ask(call, "data", NULL, CLIENT_PATIENCE_MS, &answer) : 0;
    if (!answer || (status = offers_ask(call, answer))) {
        json_decref(answer);
        return status;
    }
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    const json_t *all = json_object_get(answer, "data"), *d;
    size_t i;
    struct table t;
    const bool has_offers = json_array_size(json_object_get(answer, "offers")) || json_object_get(answer, "offered");
    if (json_array_size(all) == 0 && !has_offers)
        output_note(&call->out, "No texts yet; 'mycel data add FILE --name NAME' gives one a name.");
    table_open(&t, columns, sizeof columns / sizeof *columns);
    json_array_foreach(all, i, d)
    {
        char text[TEXT_SIZE];
        table_add(&t, TINT_BOLD, "%s", field_text(d, "name", "?"));
        table_add(&t, TINT_NONE, "%s", field_true(d, "private") ? "yes" : "no");
        table_add(&t, TINT_NONE, "%s", text_count(text, field_number(d, "documents", 0)));
        table_add(&t, TINT_NONE, "%s", text_bytes(text, field_number(d, "bytes", 0)));
        table_add(&t, TINT_NONE, "%s", field_text(d, "added", "-"));
    }
    if (json_array_size(all) || !has_offers) table_print(&t, &call->out);
    offers_print(call, answer);
    json_decref(answer);
    return status;
}

int command_data_remove(struct call *call)
{
    json_t *answer;
    const bool is_offer = offers_have(call, call->args.words[0], false);
    const int status = client_ask(call, is_offer ? "offer_remove" : "data_remove",
                                  json_pack("{s:s}", "name", call->args.words[0]), CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json)
        output_json(json_incref(answer));
    else
        output_note(&call->out, is_offer ? "Withdrew %s; its files and its log stay" : "Removed %s",
                    field_text(answer, "name", ""));
    json_decref(answer);
    return status;
}
