// `join LINK`: asks all stewards of a public link side by side for the charter and the roster's history. The first
// answer that the mesh id proves counts, so a steward that lies or is silent stops nobody.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "mesh/identity/identity.h"
#include "mesh/identity/mesh_title.h"
#include "mesh/identity/public_link.h"
#include "node/clock.h"
#include "node/home/public_home.h"
#include "node/home/setup.h"

_Static_assert(CHARTER_FOUNDERS_MAX *CARD_ADDRESSES_MAX <= ADDRESS_LONG_LIST_MAX, "a token holds a link's addresses");

// Too large for a stack.
struct inquiry {
    struct setup_report report;  // first, since it is the context of the admission
    struct public_link link;
    struct invitation token;
    struct core_id stewards[ADDRESS_LONG_LIST_MAX];
    const struct core_id *newcomer;  // a key that the roster must have; NULL: none
    bool has_charter, lacks_newcomer;
    struct charter charter;
    struct roster roster;
    uint8_t history[ROSTER_HISTORY_MAX];
    size_t history_size;
    struct admission_result result;
};

static enum core_err read_answer(void *context, const struct message *m)
{
    struct inquiry *q = context;
    if (m->type == MESSAGE_ADMITTED) {
        struct charter charter;
        if (charter_decode(m->admitted.charter, &charter) || !hash_equal(&charter.id, &q->link.mesh) ||
            !charter_is_public(&charter))
            return CORE_ERR_VERIFY_FAILED;
        q->charter = charter;
        q->has_charter = true;
        return CORE_ERR_WOULD_BLOCK;
    }
    if (m->type != MESSAGE_ROSTER || !q->has_charter) return CORE_ERR_VERIFY_FAILED;
    const struct slice history = m->roster.replacements;
    if (history.size > sizeof q->history || roster_build(&q->roster, &q->charter, history) ||
        q->roster.serial < q->link.roster.serial)
        return CORE_ERR_VERIFY_FAILED;
    if (q->newcomer && !roster_has(&q->roster, q->newcomer)) {
        q->lacks_newcomer = true;
        return CORE_ERR_NOT_FOUND;
    }
    if (history.size) memcpy(q->history, history.data, history.size);
    q->history_size = history.size;
    return CORE_ERR_OK;
}

// Lists every steward's first address before any second one. Each guest begins with another steward.
static void list_addresses(struct inquiry *q, const struct core_id *own)
{
    const struct roster *roster = &q->link.roster;
    struct address_long_list *list = &q->token.addresses;
    for (uint32_t k = 0; k < CARD_ADDRESSES_MAX; k++) {
        for (uint32_t i = 0; i < roster->count; i++) {
            const struct roster_steward *s = &roster->stewards[(i + own->bytes[0]) % roster->count];
            if (k >= s->addresses.count || id_equal(&s->id, own)) continue;
            q->stewards[list->count] = s->id;
            list->items[list->count++] = s->addresses.items[k];
        }
    }
}

static enum core_err ask_stewards(struct inquiry *q, const struct core_key *key, const char *name,
                                  struct node_failure *why)
{
    q->token.mesh = q->link.mesh;
    list_addresses(q, &key->id);
    struct admission_order order = {
        .token = &q->token, .key = key, .name = name, .stewards = q->stewards, .read = read_answer};
    const enum core_err err = setup_ask(&order, &q->report, &q->result);
    if (err && q->lacks_newcomer) {
        node_failure_set(why, "repeat this command after the stewards' vote; to be a guest, give another --home",
                         "this home has a steward's card, but the stewards haven't voted it in");
        return CORE_ERR_REFUSED;
    }
    if (err)
        node_failure_set(why,
                         err == CORE_ERR_UNKNOWN_VERSION
                             ? "install the stewards' release of mycel"
                             : "check this machine's network, or get a newer link; --wait 5m keeps trying",
                         "none of the link's %u stewards gave a valid answer", q->link.roster.count);
    return err;
}

static enum core_err write_history(const struct home *home, const struct inquiry *q, struct node_failure *why)
{
    const enum core_err err =
        q->history_size ? home_write(home, "roster", (struct slice){q->history, q->history_size}) : CORE_ERR_OK;
    return err ? node_fail(why, err, "cannot write the home", "free some space") : CORE_ERR_OK;
}

static enum core_err join_as_steward(struct inquiry *q, struct home *home, struct core_key *key,
                                     struct node_failure *why)
{
    struct card card;
    enum core_err err = public_home_open(home, q->report.options->home, &card, key, why);
    q->newcomer = &key->id;
    if (!err) err = ask_stewards(q, key, card.name, why);
    if (!err) err = write_history(home, q, why);
    return err ? err : public_home_install(home, &q->charter, key, card.name, why);
}

static enum core_err join_as_guest(struct inquiry *q, struct home *home, struct core_key *key, struct node_failure *why)
{
    const struct node_join_options *o = q->report.options;
    struct settings s;
    struct node_created created;
    uint8_t certificate[CERTIFICATE_MAX], charter[CHARTER_MAX];
    size_t size = 0;
    char name[CHARTER_NAME_MAX + 1] = "guest-";  // The name becomes public, so it isn't the host's.
    *key = sign_key_random();
    hex_encode(name + strlen(name), key->id.bytes, 3);
    enum core_err err = setup_open(home, &s, o->home, o->peer_name ? o->peer_name : name, "127.0.0.1:0", &created, why);
    if (!err) err = ask_stewards(q, key, s.name, why);
    if (!err) err = certificate_issue_own(&q->charter, key, s.name, false, node_wall_s(), certificate, &size);
    if (!err) err = write_history(home, q, why);
    if (err) return err;
    return setup_write(home, &s, key, (struct slice){charter, charter_encode(&q->charter, charter)},
                       (struct slice){certificate, size}, why);
}

static enum core_err join(struct inquiry *q, struct node_created *created, bool *is_steward, struct node_failure *why)
{
    const struct node_join_options *o = q->report.options;
    struct home home = {.lock = -1};
    struct certificate own;
    struct core_key key = {0};
    if (setup_read_member(o->home, &q->charter, &own, created) && hash_equal(&q->charter.id, &q->link.mesh)) {
        *is_steward = own.roles & ROLE_STEWARD;
        return CORE_ERR_OK;
    }
    snprintf(home.path, sizeof home.path, "%s", o->home);
    *is_steward = home_has(&home, "key") && home_has(&home, "card") && !home_has(&home, "charter");
    const enum core_err err = (*is_steward ? join_as_steward : join_as_guest)(q, &home, &key, why);
    *created = (struct node_created){.mesh = q->link.mesh, .id = key.id};
    if (!err) mesh_title_decode(q->charter.name, created->name);
    identity_forget(&key, sizeof key);
    home_close(&home);
    return err;
}

enum core_err public_home_set_mirrors(const char *home, const char *mirrors)
{
    struct home unlocked = {.lock = -1};
    (void)snprintf(unlocked.path, sizeof unlocked.path, "%s", home);
    if (!*mirrors && !home_has(&unlocked, PUBLIC_HOME_MIRRORS)) return CORE_ERR_OK;
    return home_write(&unlocked, PUBLIC_HOME_MIRRORS, (struct slice){(const uint8_t *)mirrors, strlen(mirrors)});
}

enum core_err public_home_join(const struct node_join_options *o, struct node_created *created, bool *is_steward,
                               struct node_failure *why)
{
    char reason[TOKEN_WHY_MAX];
    struct inquiry *q = calloc(1, sizeof *q);
    if (!q) return node_fail(why, CORE_ERR_NO_MEMORY, "cannot join", "free some memory");
    q->report.options = o;
    enum core_err err = public_link_decode(o->token, &q->link, reason);
    if (err)
        node_failure_set(why, "copy the whole link", "%s", reason);
    else
        err = join(q, created, is_steward, why);
    free(q);
    return err;
}
