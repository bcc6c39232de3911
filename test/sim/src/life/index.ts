export { type ClusterLook, type LifeClient, type LifeDriver, places } from './life-driver.ts';
export { type LifeAction, LifeModel, lifeActions } from './life-model.ts';
