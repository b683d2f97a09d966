/*
 * user_settings.c
 *	  The settings that users have invented, such as app.tenant, and those of extensions.
 *
 * From PostgreSQL 16 on, the server sorts all of its settings on each request for them. That takes as long as a
 * statement that reads one row. But it also links the settings that do not have their default value, in a ring that has one
 * more node than settings: its head. A session asks once for all settings to find the head, and then follows the ring.
 */
#include "postgres.h"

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

List *
rp_user_settings(void)
{
	static const dlist_node *ring = NULL;
	List	   *names = NIL;

	if (ring == NULL)
		ring = ring_find();
	for (const dlist_node *node = ring->next; node != ring; node = node->next)
	{
		const struct config_generic *setting = dlist_container(struct config_generic, nondef_link, unconstify(dlist_node *, node));

		if (is_of_users(setting))
			names = lappend(names, pstrdup(setting->name));
	}
	return names;
}

#else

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
