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
	/* The columns (char *) have their present names, here and in the filter. */
	List *columns;           /* that are sent, or that the partner can write; NIL: all */
	List *withdrawn;         /* that an earlier definition has sent, so the receiver resets them */
	const char *lost_column; /* of the list: it was dropped, or another column has its name */
	bool keeps_rows;         /* the receiver ignores deletes */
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
	bool is_incomplete; /* a label names a definition that does not exist */
	bool has_public;    /* some definitions are still in the form of release 0.2.0 */
} RpFeedDefinitions;

/*
 * Return all definitions. They are valid until the transaction ends. The table of a feed may have
 * been dropped.
 */
const RpFeedDefinitions *rp_feed_definitions(void);
/* Return the partners without their feeds, in CurrentMemoryContext. This reads no other table. */
RpFeedDefinitions *rp_partners_read(void);
/* Return the partner that connects as this role, or NULL. */
const RpPartner *rp_partner_of_role(Oid role);
/* Return a partner by its name, or NULL. */
RpPartner *rp_partner_find(const RpFeedDefinitions *definitions, const char *name);
/* The same, but ERROR if there is none. */
RpPartner *rp_partner_required(const RpFeedDefinitions *definitions, const char *name);
/* Return the feeds (RpFeed *) of one table, from its label. */
List *rp_table_feeds(Oid table);
/* Return the feed of a table with a partner in one direction, or NULL. */
RpFeed *rp_table_feed(Oid table, const char *partner, RpDirection direction);
/* Return a feed in JSON, with the present names of its columns. */
char *rp_feed_json(const RpFeed *feed);
/* The reverse. */
RpFeed *rp_feed_parse(Oid table, JsonbContainer *json);

/* These two are schema changes. The caller has held the schema lock since it read the old state. */
void rp_table_feeds_publish(Oid table, const List *feeds);
void rp_partners_publish(const RpFeedDefinitions *definitions);

#endif /* RP_FEEDS_DEFINITIONS_H */
