/*
 * feed_label.h
 *	  The names of the labels and the trigger that feeds put on tables. The program uses them, too.
 *
 * feeds/definitions.c describes the labels. Files of SQL cannot include this header, so the install
 * scripts and cli/queries repeat the names.
 */
#ifndef RP_TABLES_FEED_LABEL_H
#define RP_TABLES_FEED_LABEL_H

/* The provider of the security label that lists the feeds of a table. */
#define RP_FEED_PROVIDER "replp2p_feeds"
/* The provider of the security label that lists the partners of the group. */
#define RP_PARTNER_PROVIDER "replp2p_partners"

/* The trigger on each received table, and its function. */
#define RP_RECEIVED_TRIGGER "replp2p_received"
#define RP_RECEIVED_FUNCTION "replp2p.guard_received_rows"

#endif /* RP_TABLES_FEED_LABEL_H */
