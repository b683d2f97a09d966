/*
 * placement_sql.h
 *	  Tables with copies on some nodes: what schema changes must not make of them.
 */
#ifndef RP_PLACEMENT_PLACEMENT_SQL_H
#define RP_PLACEMENT_PLACEMENT_SQL_H

/* Install the hook that checks schema changes. */
void		rp_placement_guard_install(void);

#endif							/* RP_PLACEMENT_PLACEMENT_SQL_H */
