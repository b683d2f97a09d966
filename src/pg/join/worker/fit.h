/*
 * fit.h
 *	  Checks before a join whether this database fits the database of the sponsor.
 */
#ifndef RP_JOIN_WORKER_FIT_H
#define RP_JOIN_WORKER_FIT_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Something in which this database differs from that of the sponsor. */
typedef struct RpMisfit
{
	const char *detail; /* lower case, without a full stop */
	const char *hint;
	bool is_fatal; /* the join cannot succeed */
} RpMisfit;

/* The size of the sponsor's group and database, and what its server has left. */
typedef struct RpSponsorSize
{
	int64 members;
	int64 tables;   /* and sequences, and four for each materialized view */
	int64 attached; /* indexes and keys of partitions, and functions of triggers */
	int64 views;
	int64 relations; /* except the indexes of users */
	int64 objects;   /* that DROP locks */
	int64 locks_per_process;
	int64 processes; /* that have a share of the lock table */
	int64 max_connections;
	int64 free_connections;
	int64 max_origins;
	int64 origins;
	int64 bytes; /* -1 if the sponsor has not said it in time */
} RpSponsorSize;

/* The result of rp_fit_read(). */
typedef struct RpFit
{
	RpMisfit *locale; /* NULL if the encoding and the locale are the same */
	List *versions;   /* RpMisfit */
} RpFit;

/*
 * Compare this database with the one at dsn, and fill in *fit. Also fill in *size, unless that is
 * NULL. Raises an ERROR if the other database cannot be queried.
 */
void rp_fit_read(const char *dsn, RpFit *fit, RpSponsorSize *size);
/* Raise an ERROR if the database at dsn has another encoding or locale. Warn of other versions. */
void rp_fit_required(const char *dsn);

#endif /* RP_JOIN_WORKER_FIT_H */
