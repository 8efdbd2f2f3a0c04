import { Call } from '../calls/table.ts';
import { upgradeType } from '../controller/feature_manager.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { forwardedHandler, NOT_DONE } from './forwarded_call.ts';

/**
 * UpdateFeatures (57), versions 0 to 2: KIP-584, safe and unsafe downgrades (KIP-778).
 *
 * Decoded on the receiving shard, decided by the active controller. Answered when the levels are committed.
 *
 *     served by  control, forwarded
 *     bound      8 MiB of metadata records
 *     errors     INVALID_UPDATE_VERSION INVALID_REQUEST REQUEST_TIMED_OUT KAFKA_STORAGE_ERROR POLICY_VIOLATION
 *                CLUSTER_AUTHORIZATION_FAILED
 */
export const updateFeaturesHandler = forwardedHandler({
  kind: Call.UpdateFeatures,
  // Version 2 lacks the results of single features, and a controller of Apache Kafka 3 reports its errors only there.
  version: 1,
  convertRequest: (body, apiVersion) => ({
    ...body,
    featureUpdates: body.featureUpdates.map(({ feature, maxVersionLevel, allowDowngrade, upgradeType: kind }) => ({
      feature,
      maxVersionLevel,
      upgradeType: apiVersion > 0 ? kind : allowDowngrade ? upgradeType.safeDowngrade : upgradeType.upgrade,
    })),
  }),
  notDone: () => ({ errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: NOT_DONE }),
  convertResponse: (decided, { featureUpdates }, { apiVersion }) => {
    if (decided.errorCode !== ErrorCode.NONE) return { ...decided, results: [] };
    const failed = decided.results.find(({ errorCode }) => errorCode !== ErrorCode.NONE);
    if (failed !== undefined) {
      return apiVersion < ONE_ERROR_FROM ? decided : { errorCode: failed.errorCode, errorMessage: failed.errorMessage };
    }
    const results = featureUpdates.map(({ feature }) => ({ feature, errorCode: ErrorCode.NONE, errorMessage: null }));
    return { ...decided, results };
  },
});

/** From this version on, a response has one error for all features. */
const ONE_ERROR_FROM = 2;
