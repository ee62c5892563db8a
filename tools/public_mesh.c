#include "tools/public_mesh.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/bytes.h"
#include "mesh/identity/public_link.h"
#include "node/home/public_home.h"
#include "node/home/settings.h"
#include "tools/cli/client.h"
#include "tools/cli/input.h"

#define CARD_PREFIX "mycelcard"

enum { CARDS_MAX = 2 * CHARTER_FOUNDERS_MAX, CARDS_FILE_MAX = 65536 };

// The first of these flags, which end with NULL, that the command line has; NULL: none.
static const char *find_typed(const struct call *call, const char *const *flags)
{
    for (; *flags; flags++)
        for (size_t i = 0; i < call->given; i++)
            if (strcmp(call->args.set[i].flag->name, *flags) == 0) return *flags;
    return NULL;
}

// ---- init ----

struct cards {
    struct card items[CARDS_MAX];
    uint32_t count;
    char file[CARDS_FILE_MAX + 1];
};

// The text of a file, or of standard input; NULL with errno.
static const char *read_file(const char *path, char out[CARDS_FILE_MAX + 1])
{
    const int fd = input_open(path);
    const ssize_t size = fd < 0 ? -1 : read(fd, out, CARDS_FILE_MAX + 1);
    const int number = size > CARDS_FILE_MAX ? EFBIG : errno;
    if (fd >= 0) close(fd);
    errno = number;
    if (size < 0 || size > CARDS_FILE_MAX) return NULL;
    out[size] = '\0';
    return out;
}

// `word` is a card, or the name of a file with cards.
static enum core_err add_cards(struct cards *all, const char *word, struct node_failure *why)
{
    const char *text = strstr(word, CARD_PREFIX) ? word : read_file(word, all->file);
    if (!text || !strstr(text, CARD_PREFIX)) {
        node_failure_set(why, "a card starts with \"" CARD_PREFIX "\"",
                         "--with '%.40s' is no card, nor a file of cards: %s", word,
                         text ? "it has none" : strerror(errno));
        return CORE_ERR_USAGE;
    }
    for (; (text = strstr(text, CARD_PREFIX)) != NULL && all->count < CARDS_MAX; text++) {
        char reason[TOKEN_WHY_MAX];
        const enum core_err err = card_text_decode(text, &all->items[all->count++], reason);
        if (!err) continue;
        node_failure_set(why, "copy the whole card, or ask its steward to repeat `mycel init`", "card %u of --with: %s",
                         all->count, reason);
        return err;
    }
    return CORE_ERR_OK;
}

static json_t *addresses_json(const struct card *card)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < card->addresses.count; i++) {
        char text[ADDRESS_TEXT_MAX];
        address_format(&card->addresses.items[i], text);
        json_array_append_new(list, json_string(text));
    }
    return list;
}

static void say_steward(const struct call *call, const struct card *card)
{
    char all[CARD_ADDRESSES_MAX * (ADDRESS_TEXT_MAX + 1)] = "", id[9];
    for (uint32_t i = 0; i < card->addresses.count; i++) {
        if (i) memcpy(all + strlen(all), " ", 2);
        address_format(&card->addresses.items[i], all + strlen(all));
    }
    hex_encode(id, card->key.bytes, 4);
    output_note(&call->out, "  %s  %s  %s", id, card->name, all);
}

static void say_card(const struct call *call, const struct card *card, bool is_new)
{
    char text[CARD_TEXT_MAX], id[CORE_ID_HEX];
    card_text_encode(card, text);
    hex_encode(id, card->key.bytes, sizeof card->key.bytes);
    if (call->out.json) {
        output_json(json_pack("{s:s,s:s,s:s,s:o,s:o,s:b}", "card", text, "name", call->args.words[0], "id", id,
                              "addresses", addresses_json(card), "home", output_text(call->home), "changed", is_new));
        return;
    }
    printf("%s\n", text);
    fflush(stdout);
    output_note(&call->out, "\nThat is this steward's card, which has no secret:");
    say_steward(call, card);
    bool is_private = true;
    for (uint32_t i = 0; i < card->addresses.count; i++) is_private &= address_is_private(&card->addresses.items[i]);
    if (is_private)
        output_note(&call->out, "Only machines of this network can reach that. For strangers, make a card with "
                                "--advertise HOST:PORT in a new home; a DNS name lets the machine move later.");
    const char *quote = strcmp(card->mesh_name, call->args.words[0]) ? "\"" : "";
    output_note(&call->out,
                "\nNext: send it to the 3 to 15 other stewards, and give each of their cards:\n"
                "  %s init %s%s%s --public --with CARD --with CARD --with CARD",
                call->mycel, quote, call->args.words[0], quote);
}

static void say_founded(const struct call *call, const struct charter *charter, const struct node_created *created)
{
    char mesh[CORE_ID_HEX], id[CORE_ID_HEX];
    hex_encode(mesh, created->mesh.bytes, sizeof created->mesh.bytes);
    hex_encode(id, created->id.bytes, sizeof created->id.bytes);
    if (call->out.json) {
        output_json(json_pack("{s:s,s:s,s:s,s:i,s:o,s:b}", "mesh", mesh, "name", call->args.words[0], "id", id,
                              "stewards", (int)charter->founder_count, "home", output_text(call->home), "changed",
                              !created->before));
        return;
    }
    printf("mesh  %s  %s\npeer  %s\nhome  %s\n", mesh, call->args.words[0], id, call->home);
    fflush(stdout);
    output_note(&call->out, "\nOf its %u stewards, %u may lie or be away:", charter->founder_count,
                (charter->founder_count - 1) / 3);
    for (uint32_t i = 0; i < charter->founder_count; i++) {
        struct card card;
        charter_card(charter, i, &card);
        say_steward(call, &card);
    }
    output_note(&call->out,
                "Compare the mesh's id with each of them: it is equal only if all gave the same cards.\n\n"
                "Next:\n  %s up --detach        run this steward\n  %s invite --public    print the link for guests",
                call->mycel, call->mycel);
}

enum core_err public_mesh_init(struct call *call, const struct node_init_options *options, struct node_failure *why)
{
    const bool is_public = args_has(&call->args, "public");
    const char *flag = find_typed(call, is_public ? (const char *const[]){"fault-model", "no-heirs", NULL}
                                                  : (const char *const[]){"with", "advertise", NULL});
    if (flag) {
        node_failure_set(why, is_public ? "leave it out" : "add --public, or leave it out",
                         "--%s is only for a %s mesh", flag, is_public ? "private" : "public");
        return CORE_ERR_USAGE;
    }
    struct cards *cards = calloc(1, sizeof *cards);
    if (!cards) return node_fail(why, CORE_ERR_NO_MEMORY, "cannot read the cards", "free some memory");
    struct card own;
    struct charter charter;
    struct node_created created;
    enum core_err err = sign_start();
    const char *word;
    for (size_t i = 0; !err && (word = args_nth(&call->args, "with", i)) != NULL; i++)
        err = add_cards(cards, word, why);
    struct node_options peer = {0};
    while (peer.advertise_count < NODE_ADVERTISE_MAX &&
           (word = args_nth(&call->args, "advertise", peer.advertise_count)) != NULL)
        peer.advertise[peer.advertise_count++] = word;
    if (!err) err = public_home_card(options, &peer, &own, &created, why);
    if (!err && cards->count && !created.before) {
        node_failure_set(why,
                         "repeat it without --with, and send them that card; or give the --home that has your card",
                         "%s had no card yet, so the other stewards can't have it", call->home);
        err = CORE_ERR_NOT_FOUND;
    }
    if (!err && cards->count) err = public_home_found(call->home, cards->items, cards->count, &charter, &created, why);
    if (!err && cards->count) say_founded(call, &charter, &created);
    if (!err && !cards->count) say_card(call, &own, !created.before);
    free(cards);
    return err;
}

// ---- invite ----

int public_mesh_invite(struct call *call)
{
    const char *flag = find_typed(call, (const char *const[]){"ttl", "uses", "role", "mine", "ephemeral", NULL});
    if (flag) {
        output_error(&call->out, "USAGE", "a public link admits any number of guests for ever; leave out --%s", flag);
        return core_error_exit(CORE_ERR_USAGE);
    }
    json_t *answer;
    const int status = client_ask(call, "invite", json_pack("{s:b}", "public", 1), CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    printf("%s\n", field_text(answer, "link", ""));
    fflush(stdout);
    output_note(&call->out, "\nThe link has no secret, so you can publish it. A guest runs: mycel join LINK");
    if (strcmp(field_text(answer, "reach", ""), "any") != 0)
        output_note(&call->out, "Some stewards have only private addresses, which guests outside can't reach.");
    json_decref(answer);
    return status;
}

// ---- join ----

static enum core_err name_mirrors(struct call *call, const struct node_join_options *options, struct node_failure *why)
{
    static struct public_link link;
    char reason[TOKEN_WHY_MAX];
    enum core_err err = public_link_decode(options->token, &link, reason);
    if (!err && link.mirrors[0])
        output_note(&call->out, "It downloads from these mirrors, which see its address, too: %s", link.mirrors);
    if (!err) err = public_home_set_mirrors(options->home, link.mirrors);
    if (err) node_failure_set(why, "free some space", "cannot write the home: %s", core_error_text(err));
    return err;
}

enum core_err public_mesh_join(struct call *call, const struct node_join_options *options, struct node_created *created,
                               struct node_failure *why)
{
    const char *flag = find_typed(
        call, (const char *const[]){"listen", "advertise", "map-port", "find", "sponsor", "mine", "ephemeral", NULL});
    if (flag) {
        node_failure_set(why, "leave it out", "--%s doesn't apply to a public link: a guest only dials the stewards",
                         flag);
        return CORE_ERR_USAGE;
    }
    bool is_steward = false;
    enum core_err err = sign_start();
    if (!err) err = public_home_join(options, created, &is_steward, why);
    if (err) return err;
    char mesh[9];
    hex_encode(mesh, created->mesh.bytes, 4);
    output_note(&call->out, "%s a %s of the public mesh %s (%s).", created->before ? "Already" : "This peer is now",
                is_steward ? "steward" : "guest", created->name, mesh);
    if (!is_steward)
        output_note(&call->out, "The stewards see this machine's address; its guest's name and credit become public.");
    return is_steward ? CORE_ERR_OK : name_mirrors(call, options, why);
}
