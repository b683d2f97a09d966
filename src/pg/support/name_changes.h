/*
 * name_changes.h
 *	  Tells code that keeps the text of a statement when a name in it may mean something else.
 */
#ifndef RP_SUPPORT_NAME_CHANGES_H
#define RP_SUPPORT_NAME_CHANGES_H

#include "postgres.h"

/*
 * Return a number that increases when this process learns that an object may have been created, renamed or dropped. Tables are
 * not among them: the server's plan cache watches those.
 */
uint64		rp_name_changes(void);

#endif							/* RP_SUPPORT_NAME_CHANGES_H */
