/*
 * apply_mode.c
 *	  The ways in which a transaction of another node is applied, and what each of them may do.
 *
 * Code asks this table by rp_apply_may(), and never compares a mode. So a new mode needs a row
 * here, and a place that chooses it: see apply/group/commit.c.
 */
#include "postgres.h"

#include "rows/apply_mode.h"

/* clang-format off */
const RpApplyRules rp_apply_rules[RP_APPLY_MODES] = {
	/*                            anything  shortcuts  state  waits  skips  by row parts  when complete */
	[RP_APPLY_ALONE] =           {true,     true,      true,  true,  false, false, false, RP_APPLY_ALONE},
	[RP_APPLY_CAREFUL] =         {true,     false,     true,  true,  false, false, false, RP_APPLY_CAREFUL},
	[RP_APPLY_EARLY] =           {false,    true,      true,  false, false, false, true,  RP_APPLY_ALONE},
	[RP_APPLY_EARLY_CAREFUL] =   {false,    false,     true,  false, false, false, true,  RP_APPLY_CAREFUL},
	[RP_APPLY_GROUPED] =         {false,    true,      true,  false, false, false, false, RP_APPLY_GROUPED},
	[RP_APPLY_GROUPED_CAREFUL] = {false,    false,     true,  false, false, false, false, RP_APPLY_GROUPED_CAREFUL},
	[RP_APPLY_PARALLEL] =        {false,    true,      false, false, false, false, false, RP_APPLY_PARALLEL},
	[RP_APPLY_LARGE] =           {false,    true,      false, true,  false, true,  false, RP_APPLY_LARGE},
	[RP_APPLY_LARGE_EARLY] =     {false,    true,      false, false, false, true,  true,  RP_APPLY_LARGE},
	[RP_APPLY_RETURNING] =       {true,     true,      true,  true,  true,  false, false, RP_APPLY_RETURNING},
};
/* clang-format on */
