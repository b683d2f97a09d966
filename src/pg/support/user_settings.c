/*
 * user_settings.c
 *	  The settings that users have invented, such as app.tenant, and those of extensions.
 *
 * From PostgreSQL 16 on, the server sorts all of its settings on each request for them. That takes as long as a
 * statement that reads one row. But it also links the settings that do not have their default value, in a ring that has one
 * more node than settings: its head. A session asks once for all settings to find the head, and then follows the ring.
 *
 * A setting that was reset is not unknown, but empty. So a session also looks when a transaction or subtransaction ends, before
 * the server resets what was set only for that time. It can miss a setting that only a function's SET clause has ever set.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/guc_tables.h"

#include "support/compat.h"
#include "support/user_settings.h"

/* Return whether a setting is one of those. */
static bool
is_of_users(const struct config_generic *setting)
{
	return (setting->flags & GUC_CUSTOM_PLACEHOLDER) != 0 ||
		(setting->group == CUSTOM_OPTIONS && setting->context == PGC_USERSET && setting->source >= PGC_S_DATABASE &&
		 strncmp(setting->name, "replp2p.", strlen("replp2p.")) != 0);
}

#if RP_SETTINGS_ARE_LINKED

/*
 * Names that were found before. Such a setting can have its default value now. The memory comes from malloc(), since an ERROR in
 * an abort would end the server.
 */
static char **known = NULL;
static int	nknown = 0;

/* Return whether a node of the ring belongs to a setting. */
static bool
is_setting(const dlist_node *node, struct config_generic **all, int n)
{
	for (int i = 0; i < n; i++)
	{
		if (node == &all[i]->nondef_link)
			return true;
	}
	return false;
}

/* Return the head of the ring. */
static const dlist_node *
ring_find(void)
{
	int			n;
	struct config_generic **all = get_guc_variables(&n);
	const dlist_node *node = NULL;

	for (int i = 0; i < n && node == NULL; i++)
		node = all[i]->source != PGC_S_DEFAULT ? &all[i]->nondef_link : NULL;
	while (node != NULL && is_setting(node, all, n))
		node = node->next;
	if (node == NULL)
		elog(ERROR, "no setting of this server was ever set");
	pfree(all);
	return node;
}

static void
name_note(const char *name)
{
	char	  **more;

	for (int i = 0; i < nknown; i++)
	{
		if (strcmp(known[i], name) == 0)
			return;
	}
	more = realloc(known, sizeof(char *) * (size_t) (nknown + 1));
	if (more == NULL)
		return;
	known = more;
	known[nknown] = strdup(name);
	nknown += known[nknown] != NULL;
}

void
rp_user_settings_look(void)
{
	static const dlist_node *ring = NULL;

	if (ring == NULL && !IsTransactionState())
		return;					/* an abort must not allocate memory */
	if (ring == NULL)
		ring = ring_find();
	for (const dlist_node *node = ring->next; node != ring; node = node->next)
	{
		const struct config_generic *setting = dlist_container(struct config_generic, nondef_link, unconstify(dlist_node *, node));

		if (is_of_users(setting))
			name_note(setting->name);
	}
}

List *
rp_user_settings(void)
{
	List	   *names = NIL;

	rp_user_settings_look();
	for (int i = 0; i < nknown; i++)
	{
		const struct config_generic *setting = find_option(known[i], false, true, DEBUG5);

		if (setting != NULL && is_of_users(setting))
			names = lappend(names, known[i]);
	}
	return names;
}

#else

void
rp_user_settings_look(void)
{
}

List *
rp_user_settings(void)
{
	int			n;
	struct config_generic **all = rp_settings_list(&n);
	List	   *names = NIL;

	for (int i = 0; i < n; i++)
	{
		if (is_of_users(all[i]))
			names = lappend(names, unconstify(char *, all[i]->name));
	}
	return names;
}

#endif
