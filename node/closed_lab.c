#include "node/closed_lab.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mesh/identity/identity.h"
#include "node/home/self.h"
#include "node/sandbox/sandbox.h"
#include "node/sandbox/unconfined.h"

enum { MEMBERS_MAX = 256, PATH_SIZE = HOME_PATH_SIZE + 32 };

static struct {
    const char *folder;  // NULL: an ordinary peer
    struct core_id members[MEMBERS_MAX];
    uint32_t count;
} lab;

void closed_lab_enter(const char *folder)
{
    lab.folder = folder;
}

bool closed_lab_entered(void)
{
    return lab.folder;
}

bool closed_lab_excludes(const struct core_id *id)
{
    for (uint32_t i = 0; i < lab.count; i++)
        if (id_equal(id, &lab.members[i])) return false;
    return closed_lab_entered();
}

// identity_load takes only a file that belongs to this user alone, with the secret of its id.
static void read_members(void)
{
    for (; lab.count < MEMBERS_MAX; lab.count++) {
        char path[PATH_SIZE];
        struct core_key key;
        snprintf(path, sizeof path, "%s/%u/key", lab.folder, lab.count + 1);
        if (identity_load(path, &key)) return;
        lab.members[lab.count] = key.id;
        identity_forget(&key, sizeof key);
    }
}

// NULL: nothing speaks against it.
static const char *obstacle(const struct self *self, const struct node_options *o)
{
    struct address listen;
    if (closed_lab_excludes(&self->key.id) || closed_lab_excludes(&self->charter.founders[0]))
        return "the lab didn't make its key and its mesh";
    if (charter_is_cluster(&self->charter)) return "it belongs to a cluster";
    if (settings_listen(o->listen ? o->listen : self->settings.listen, "", &listen) || !address_is_loopback(&listen))
        return "it doesn't listen on loopback";
    return o->find || o->map_port || o->advertise_count ? "it announces itself to other machines" : NULL;
}

enum core_err closed_lab_open(const struct self *self, struct node_options *options, struct node_failure *why)
{
    if (!closed_lab_entered()) return CORE_ERR_OK;
    read_members();
    const char *against = obstacle(self, options);
    if (against) {
        node_failure_set(why, "docs/lending.md says how to get a sandbox", "this peer needs a sandbox: %s", against);
        return CORE_ERR_REFUSED;
    }
    options->no_lan = options->no_relay = true;
    unconfined_begin();
    return CORE_ERR_OK;
}

bool closed_lab_has_sandbox(const char *folder, char *why, size_t size)
{
    char above[PATH_SIZE], path[PATH_SIZE + 8], reason[SANDBOX_WHY_SIZE];
    // A sandbox of root's opens the folder above its own to other users.
    snprintf(above, sizeof above, "%s/trial", folder);
    snprintf(path, sizeof path, "%s/try", above);
    (void)mkdir(above, 0755);  // a failure shows in the trial
    const enum core_err err = sandbox_try(path, reason);
    (void)rmdir(above);
    snprintf(why, size, "%s", err ? reason : "");
    return err != CORE_ERR_REFUSED;
}
