// invite, invite ls, invite revoke: ask the running peer for a token, and list and withdraw open invitations.
#include <string.h>
#include <unistd.h>

#include "core/defaults.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/public_mesh.h"

// Prints from where the token can't be used, with a remedy.
static void say_reach(const struct call *call, const json_t *answer)
{
    const char *reach = field_text(answer, "reach", "");
    if (strcmp(reach, "host") == 0)
        output_note(&call->out,
                    "It leads to this machine's loopback alone, so only peers on this machine can join by it: "
                    "'mycel conf' shows where the peer listens, 'up --advertise HOST:PORT' tells another address.");
    if (strcmp(reach, "network") == 0)
        output_note(&call->out, "It works only within this network. For machines outside, start this peer with "
                                "'mycel up --map-port', which asks the router to forward a port, or name an "
                                "address by --advertise HOST:PORT.");
    const char *lone = field_text(answer, "lone_address", "");
    if (*lone)
        output_note(&call->out,
                    "All of the mesh are met at %s alone. Should that change, as most "
                    "homes' addresses do, they lose each other, unless each peer runs with --find dht.",
                    lone);
}

int command_invite(struct call *call)
{
    const struct args *args = &call->args;
    if (args_has(args, "public")) return public_mesh_invite(call);
    const bool mine = args_has(args, "mine");
    json_t *answer,
        *fields =
            json_pack("{s:s,s:s,s:I,s:I,s:b}", "action", "create", "role", args_text(args, "role", "member"), "ttl_s",
                      (json_int_t)args_seconds(
                          args, "ttl", mine ? DEFAULT_OWN_INVITATION_MINUTES * 60 : DEFAULT_INVITATION_HOURS * 3600),
                      "uses", (json_int_t)args_number(args, "uses", DEFAULT_INVITATION_USES), "mine", (int)mine);
    json_object_set_new(fields, "ephemeral", json_boolean(args_has(args, "ephemeral")));
    int status = client_ask(call, "invite", fields, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    // On a terminal the line to type, which holds the token; for a script the token alone.
    const bool shown = isatty(STDOUT_FILENO) && !call->out.quiet;
    const double uses = field_number(answer, "uses", DEFAULT_INVITATION_USES);
    const char *line = field_text(answer, "join", "");
    if (!shown) printf("%s\n", field_text(answer, "token", ""));
    output_note(&call->out, "On the other machine, until %s, for %.0f peer%s:\n%s%s",
                field_text(answer, "expires", "?"), uses, uses == 1 ? "" : "s", shown ? "" : "  ", shown ? "" : line);
    if (shown) printf("  %s\n", line);
    output_note(&call->out, mine ? "\nWhoever has it gets answers from your models: use it on your own machine only."
                                 : "\nWhoever has it can join: send it over a channel that you trust.");
    say_reach(call, answer);
    json_decref(answer);
    return status;
}

int command_invite_ls(struct call *call)
{
    json_t *answer;
    int status = client_ask(call, "invite", json_pack("{s:s}", "action", "ls"), CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    static const struct table_column columns[] = {
        {"ID", false, 16}, {"LEFT", true, 0}, {"USES", true, 0}, {"EXPIRES", false, 0}};
    struct table table;
    table_open(&table, columns, 4);
    size_t i;
    json_t *row;
    json_array_foreach(json_object_get(answer, "invitations"), i, row)
    {
        table_add(&table, TINT_NONE, "%.8s", field_text(row, "id", ""));
        table_add(&table, TINT_NONE, "%.0f", field_number(row, "uses_left", 0));
        table_add(&table, TINT_NONE, "%.0f", field_number(row, "uses", 0));
        table_add(&table, TINT_NONE, "%s", field_text(row, "expires", ""));
    }
    table_print(&table, &call->out);
    if (i == 0) output_note(&call->out, "No invitation is open; 'mycel invite' makes one.");
    json_decref(answer);
    return status;
}

int command_invite_revoke(struct call *call)
{
    json_t *answer;
    json_t *fields = json_pack("{s:s,s:s}", "action", "revoke", "id", call->args.words[0]);
    int status = client_ask(call, "invite", fields, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    output_note(&call->out, "Closed invitation %.8s.", field_text(answer, "id", call->args.words[0]));
    json_decref(answer);
    return status;
}
