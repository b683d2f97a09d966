/*
 * precompiled.h
 *	  The headers that most files of src/pg include.
 *
 * Reading them takes most of the time of a build. So builds for the tests and the demo compile them
 * once (QUICK in the Makefile). The build for users does not, so "make check-long" finds a missing
 * #include.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "node/shmem.h"
