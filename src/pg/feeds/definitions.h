/*
 * definitions.h
 *	  The partners of this group, and the tables that it sends to them or receives from them.
 */
#ifndef RP_FEEDS_DEFINITIONS_H
#define RP_FEEDS_DEFINITIONS_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/jsonb.h"

#include "node/subjects/feed_state.h"

/* "send" and "receive". */
extern const char *const rp_direction_names[RP_DIRECTIONS];

/* One table that flows to or from one partner. */
typedef struct RpFeed
{
	Oid table;
	const char *partner;
	RpDirection direction;
	int64 id;      /* random; a new definition has another one */
	Jsonb *filter; /* NULL: all rows */
	List *columns; /* char *; NIL: all */
} RpFeed;

typedef struct RpPartner
{
	const char *name;
	const char *role; /* as which it connects to this group; NULL if this group connects */
	const char *dsn;  /* NULL if it has a role */
	int64 id;         /* random; refresh_feed() chooses another one */
	List *feeds[RP_DIRECTIONS];
} RpPartner;

typedef struct RpFeedDefinitions
{
	List *partners;
	List *feeds;
	/* Which node writes what the group receives, while there is no leader: feed_node.c. */
	const char *node;
	List *former_nodes; /* char * */
	int64 handover;     /* counts the calls of set_feed_node() */
	uint64 hash;        /* changes with each definition */
} RpFeedDefinitions;

/*
 * Return all definitions. They are valid until the transaction ends. The table of a feed may have
 * been dropped.
 */
const RpFeedDefinitions *rp_feed_definitions(void);
/* Return the partner that connects as this role, or NULL. */
const RpPartner *rp_partner_of_role(Oid role);
/* Return a partner by its name, or NULL. */
RpPartner *rp_partner_find(const RpFeedDefinitions *definitions, const char *name);
/* The same, but ERROR if there is none. */
RpPartner *rp_partner_required(const RpFeedDefinitions *definitions, const char *name);
/* Return the feeds (RpFeed *) of one table, from its label. */
List *rp_table_feeds(Oid table);

/* These two are schema changes. The caller has held the schema lock since it read the old state. */
void rp_table_feeds_publish(Oid table, const List *feeds);
void rp_partners_publish(const RpFeedDefinitions *definitions);

/* Register the providers of the labels, when the library is loaded. */
void rp_feed_labels_install(void);

#endif /* RP_FEEDS_DEFINITIONS_H */
