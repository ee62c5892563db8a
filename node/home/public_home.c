// A steward's card, and the founding of a public mesh.
#include "node/home/public_home.h"

#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "mesh/identity/identity.h"
#include "mesh/identity/mesh_title.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/home/setup.h"
#include "node/net/listener.h"
#include "node/net/own_addresses.h"

#define DISK_REMEDY "free some space or check the folder's permissions"
#define ANEW_REMEDY "for another peer give another --home, or move this one away"

// ---- the card ----

static void add_advertised(const struct address *a, struct address_list *out)
{
    struct address_list found = {.items = {*a}, .count = 1};
    if (if_nametoindex(a->host)) listener_interface_addresses(a, &found);
    for (uint32_t i = 0; i < found.count; i++) (void)!address_list_add(out, &found.items[i]);
}

// This machine's best addresses. Strangers can't use private ones, so those count only if there are no others.
static void add_own(uint16_t port, struct address_list *out)
{
    static const struct self nobody;
    struct own_addresses own = {0};
    struct address_list all = {0};
    if (!own_addresses_read(&own, &nobody)) own_addresses_list(&own, port, &all);
    own_addresses_close(&own);
    for (uint32_t i = 0; i < all.count; i++)
        if (!address_is_private(&all.items[i])) out->items[out->count++] = all.items[i];
    if (out->count) return;
    for (uint32_t i = 0; i < all.count; i++)
        if (all.count == 1 || !address_is_loopback(&all.items[i])) out->items[out->count++] = all.items[i];
}

static enum core_err list_addresses(const char *listen_text, const struct node_options *peer, struct address_list *out,
                                    struct node_failure *why)
{
    struct address listen, a;
    *out = (struct address_list){0};
    if (address_parse(listen_text, &listen) || !listen.port || peer->advertise_count > CARD_ADDRESSES_MAX) {
        node_failure_set(why, "give --listen with a port, and --advertise at most four times",
                         "a steward needs a fixed port, and its card has room for four addresses");
        return CORE_ERR_USAGE;
    }
    for (uint32_t i = 0; i < peer->advertise_count; i++) {
        if (settings_listen(peer->advertise[i], "", &a) || address_is_any(&a)) {
            node_failure_set(why, "give HOST:PORT that strangers can dial", "invalid address to advertise: '%s'",
                             peer->advertise[i]);
            return CORE_ERR_USAGE;
        }
        if (!a.port) a.port = listen.port;
        add_advertised(&a, out);
    }
    if (peer->advertise_count) return CORE_ERR_OK;
    if (address_is_any(&listen))
        add_own(listen.port, out);
    else
        add_advertised(&listen, out);
    return CORE_ERR_OK;
}

static enum core_err sign_card(const struct core_key *key, const char *mesh_name, const struct settings *s,
                               const struct node_options *peer, struct card *card, struct node_failure *why)
{
    struct address_list addresses;
    enum core_err err = list_addresses(s->listen, peer, &addresses, why);
    if (err) return err;
    err = card_make(key, mesh_name, s->name, &addresses, card);
    if (err) node_failure_set(why, "give --advertise HOST:PORT", "this machine has no address that others could dial");
    return err;
}

static enum core_err make_card(const struct node_init_options *o, const char *mesh_name,
                               const struct node_options *peer, struct card *card, struct node_created *created,
                               struct node_failure *why)
{
    struct home home;
    struct settings s;
    struct core_key key = sign_key_random();
    enum core_err err = setup_open(&home, &s, o->home, o->peer_name, o->listen, created, why);
    if (!err) err = sign_card(&key, mesh_name, &s, peer, card, why);
    if (!err) {
        uint8_t bytes[CARD_MAX];
        char path[HOME_PATH_SIZE + 256];
        home_file(&home, "key", path);
        err = home_write(&home, "card", (struct slice){bytes, card_encode(card, bytes)});
        if (!err) err = settings_write(&home, &s);
        if (!err) err = identity_save(path, &key);
        if (err) node_fail(why, err, "cannot write the home", DISK_REMEDY);
    }
    identity_forget(&key, sizeof key);
    home_close(&home);
    return err;
}

static enum core_err read_card(const struct home *home, struct card *card, struct node_failure *why)
{
    uint8_t *bytes = NULL;
    size_t size;
    enum core_err err = home_read(home, "card", CARD_MAX, &bytes, &size);
    if (!err) err = card_decode((struct slice){bytes, size}, card);
    free(bytes);
    return err ? node_fail(why, err, "cannot read the home's card", "restore HOME/card from a backup") : CORE_ERR_OK;
}

// The option that asks for another card than the home has; NULL: none.
static const char *find_difference(const struct home *home, const struct card *card, const struct node_init_options *o,
                                   const char *mesh_name, const struct node_options *peer)
{
    struct settings s;
    struct address given, kept;
    struct address_list list;
    struct node_failure why;
    if (strcmp(card->mesh_name, mesh_name) != 0) return "mesh name";
    if (o->peer_name && strcmp(card->name, o->peer_name) != 0) return "--name";
    if (settings_read(home, &s) || address_parse(s.listen, &kept)) return NULL;  // `up` reports that
    if (o->listen && (settings_listen(o->listen, "", &given) || !address_equal(&given, &kept))) return "--listen";
    if (!peer->advertise_count) return NULL;
    if (list_addresses(s.listen, peer, &list, &why) || list.count != card->addresses.count) return "--advertise";
    for (uint32_t i = 0; i < list.count; i++)
        if (!address_list_has(&card->addresses, &list.items[i])) return "--advertise";
    return NULL;
}

enum core_err public_home_card(const struct node_init_options *o, const struct node_options *peer, struct card *card,
                               struct node_created *created, struct node_failure *why)
{
    char name[CHARTER_NAME_MAX + 1];
    struct home home = {.lock = -1};
    if (!mesh_title_encode(o->mesh_name, name)) {
        node_failure_set(why, "use a shorter one, on one line", "invalid mesh name '%.80s'", o->mesh_name);
        return CORE_ERR_USAGE;
    }
    snprintf(home.path, sizeof home.path, "%s", o->home);
    if (!home_has(&home, "key") || !home_has(&home, "card")) return make_card(o, name, peer, card, created, why);
    *created = (struct node_created){.before = true};
    const enum core_err err = read_card(&home, card, why);
    const char *differs = err ? NULL : find_difference(&home, card, o, name, peer);
    if (!differs) return err;
    node_failure_set(why, "a card can't change once others may have it; " ANEW_REMEDY,
                     "%s has a steward's card already, with another %s", o->home, differs);
    return CORE_ERR_EXISTS;
}

// ---- the founding ----

enum core_err public_home_open(struct home *home, const char *path, struct card *card, struct core_key *key,
                               struct node_failure *why)
{
    char file[HOME_PATH_SIZE + 256];
    enum core_err err = home_open(home, path);
    if (err) return node_fail(why, err, "cannot open the home", "check its permissions, and that no peer runs there");
    home_file(home, "key", file);
    err = identity_load(file, key);
    if (err) return node_fail(why, err, "cannot read the key", "restore it from a backup, with mode 600");
    return read_card(home, card, why);
}

enum core_err public_home_install(const struct home *home, const struct charter *charter, const struct core_key *key,
                                  const char *name, struct node_failure *why)
{
    uint8_t certificate[CERTIFICATE_MAX], bytes[CHARTER_MAX];
    size_t size;
    enum core_err err = certificate_issue_own(charter, key, name, true, node_wall_s(), certificate, &size);
    if (!err) err = home_write(home, "certificate", (struct slice){certificate, size});
    if (!err) err = home_write(home, "charter", (struct slice){bytes, charter_encode(charter, bytes)});
    return err ? node_fail(why, err, "cannot write the home", DISK_REMEDY) : CORE_ERR_OK;
}

// Checks one more card against those before it.
static enum core_err check_card(const struct card *all, uint32_t count, const struct card *card,
                                struct node_failure *why)
{
    if (strcmp(card->mesh_name, all[0].mesh_name) != 0) {
        node_failure_set(why, "all stewards must give `mycel init` the same name",
                         "the card of %s is for the mesh '%s', not '%s'", card->name, card->mesh_name,
                         all[0].mesh_name);
        return CORE_ERR_WRONG_MESH;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (id_equal(&all[i].key, &card->key)) {
            node_failure_set(why, "give each steward's card once", "two cards have the key of %s", all[i].name);
            return CORE_ERR_USAGE;
        }
        if (strcmp(all[i].name, card->name) == 0) {
            node_failure_set(why, "one of them must make a card with another --name, in a new home",
                             "two stewards have the name %s", card->name);
            return CORE_ERR_USAGE;
        }
    }
    return CORE_ERR_OK;
}

static enum core_err make_charter(const struct card *own, const struct card *cards, uint32_t count,
                                  struct charter *charter, struct node_failure *why)
{
    struct card all[CHARTER_FOUNDERS_MAX] = {*own};
    uint32_t total = 1;
    for (const struct card *card = cards; card < cards + count; card++) {
        if (memcmp(&card->signature, &own->signature, sizeof own->signature) == 0) continue;
        const enum core_err err = total < CHARTER_FOUNDERS_MAX ? check_card(all, total, card, why) : CORE_ERR_OK;
        if (err) return err;
        if (total < CHARTER_FOUNDERS_MAX) all[total] = *card;
        total++;
    }
    const enum core_err err = charter_create_public(all, total, charter);
    if (err)
        node_failure_set(why, "give --with for the card of each other steward",
                         "a public mesh has %d to %d stewards, not %u", CHARTER_STEWARDS_LEAST, CHARTER_FOUNDERS_MAX,
                         total);
    return err;
}

enum core_err public_home_found(const char *path, const struct card *cards, uint32_t count, struct charter *charter,
                                struct node_created *created, struct node_failure *why)
{
    struct home home = {.lock = -1};
    struct card own;
    struct core_key key;
    struct charter present;
    struct certificate certificate;
    snprintf(home.path, sizeof home.path, "%s", path);
    enum core_err err = read_card(&home, &own, why);
    if (!err) err = make_charter(&own, cards, count, charter, why);
    if (err) return err;
    if (setup_read_member(path, &present, &certificate, created) && hash_equal(&present.id, &charter->id))
        return CORE_ERR_OK;
    // A steward that forgot a card may found again, until its peer has run.
    if (home_has(&home, "incarnation")) {
        node_failure_set(why, ANEW_REMEDY, "the peer of %s has run in a mesh of other cards", path);
        return CORE_ERR_EXISTS;
    }
    err = public_home_open(&home, path, &own, &key, why);
    if (!err) err = public_home_install(&home, charter, &key, own.name, why);
    *created = (struct node_created){.mesh = charter->id, .id = own.key};
    identity_forget(&key, sizeof key);
    home_close(&home);
    return err;
}
