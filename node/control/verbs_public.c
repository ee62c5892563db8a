#include "node/control/verbs_public.h"

#include <stdio.h>
#include <string.h>

#include "core/json_values.h"
#include "mesh/identity/public_link.h"
#include "node/control/control_server.h"
#include "node/home/self.h"

// These lists only give a clear error. Other peers are protected by the rules of links (mesh/link_rules.h).
struct refusal_row {
    const char *verbs;  // each between spaces
    const char *why;
};

static const struct refusal_row of_all[] = {
    {" task_run worker_open script_revise ", "runs no tasks"},
    {" ranks_survey ranks_place ranks_register spool_delegate ", "runs no jobs"},
    {" connect offer_add ", "runs no users' programs"},
    {" store_put store_pin ", "stores only the objects of its runs"},
    {" serve ", "serves no models"},
    {" mine ", "links no owner's machines"},
    {" rename ", "keeps the name with which each peer came"},
    {" peers_forget ", "changes its stewards only by their vote"},
};

static const struct refusal_row of_guests[] = {
    {" train data_add runs_pause runs_resume runs_cancel ", "starts and steers no run"},
    {" council_propose council_vote council_ls council_shut_out ", "has no part in the council"},
    {" invite ", "invites nobody: pass on the link by which it joined"},
    {" ping path member ", "knows no members"},
    {" store_get ", "reads only the objects of its run"},
};

static const char *find_refusal(const struct refusal_row *rows, size_t count, const char *verb)
{
    char word[64];
    snprintf(word, sizeof word, " %s ", verb);
    for (size_t i = 0; i < count; i++)
        if (strstr(rows[i].verbs, word)) return rows[i].why;
    return NULL;
}

bool verbs_public_refuse(const struct self *self, struct session *s, const char *verb)
{
    if (!charter_is_public(&self->charter)) return false;
    const char *why = find_refusal(of_all, sizeof of_all / sizeof *of_all, verb);
    if (why) {
        session_fail(s, CORE_ERR_REFUSED, "for that, use a private mesh: `mycel init NAME` with another --home",
                     "this peer's mesh is public, and a public mesh %s", why);
        return true;
    }
    if (!self_is_guest(self) && strcmp(verb, "leave") == 0) {
        session_fail(s, CORE_ERR_REFUSED,
                     "`mycel council propose replace NAME CARD` asks for that, and `mycel down` stops this peer",
                     "a steward leaves only by a vote, and counts as away until another one replaces it");
        return true;
    }
    why = self_is_guest(self) ? find_refusal(of_guests, sizeof of_guests / sizeof *of_guests, verb) : NULL;
    if (why)
        session_fail(s, CORE_ERR_REFUSED, "`mycel status` shows what it trains",
                     "this peer is a guest of a public mesh, and a guest %s", why);
    return why != NULL;
}

// Can only machines of one network reach all of these stewards?
static bool is_private(const struct roster *roster)
{
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct address_list *list = &roster->stewards[i].addresses;
        uint32_t near = 0;
        for (uint32_t k = 0; k < list->count; k++) near += address_is_private(&list->items[k]);
        if (near == list->count) return true;
    }
    return false;
}

bool verbs_public_invite(const struct self *self, struct slice mirrors, struct session *s)
{
    const bool is_public = charter_is_public(&self->charter), asks_public = session_flag(s, "public");
    if (is_public && asks_public) {
        char link[PUBLIC_LINK_TEXT_MAX];
        const struct roster *roster = &self->revoked.roster;
        public_link_encode(&self->charter.id, roster, mirrors, link);
        session_end(s, 0,
                    json_pack("{s:s, s:o, s:i, s:s}", "link", link, "mesh", json_hash(&self->charter.id), "stewards",
                              (int)roster->count, "reach", is_private(roster) ? "network" : "any"));
    } else if (is_public) {
        session_fail(s, CORE_ERR_USAGE, "`mycel invite --public` prints the link for guests",
                     "a public mesh has no invitations");
    } else if (asks_public) {
        session_fail(s, CORE_ERR_USAGE, "leave out --public, or found another mesh by `mycel init NAME --public`",
                     "this mesh is private, so it has no public link");
    }
    return is_public || asks_public;
}
