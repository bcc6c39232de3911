export {
  type Admission,
  type AdmissionErrors,
  type AdmittedCall,
  type CallKind,
  type ClusterReach,
  createRoutes,
  prepareRoutes,
  type RegionCallOptions,
  RegionDirectory,
  type Routes,
  type RoutingOptions,
} from '@flotilla/client/routing';
